// Usage: Load RATE SECONDS
// Starts RATE increments a second with the default settings of Jedis, and prints when each began and how it ended.
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;

public class Load {
    static final long START = System.currentTimeMillis();

    static void note(String word, int number) {
        System.out.println("request " + number + " " + word + " " + (System.currentTimeMillis() - START) / 1000.0);
    }

    public static void main(String[] arguments) throws InterruptedException {
        int rate = Integer.parseInt(arguments[0]);
        int seconds = Integer.parseInt(arguments[1]);
        Set<HostAndPort> nodes = new HashSet<>();
        for (String node : System.getenv("RCSIM_NODES").split(",")) {
            nodes.add(HostAndPort.from(node));
        }
        RedisClusterClient client = RedisClusterClient.create(nodes);
        for (int next = 0; next < rate * seconds; next++) {
            int number = next;
            note("began", number);
            new Thread(() -> {
                try {
                    client.incr("app:" + ThreadLocalRandom.current().nextInt(100));
                    note("served", number);
                } catch (RuntimeException error) {
                    note("failed", number);
                }
            }).start();
            Thread.sleep(Math.max(0, START + (number + 1) * 1000L / rate - System.currentTimeMillis()));
        }
        System.exit(0);
    }
}
