# Adapter for the cluster client of redis-rb: Redis::Cluster, or `Redis.new(cluster: …)` in 4.1 to 4.8.
# It has no pub/sub workloads, because the library leaves it to the application to subscribe again.
#
# Install: gem install redis-clustering
# Run:     rcsim test-client -- ruby redis_rb.rb

require "json"
require "redis"

VERSION_4 = Redis::VERSION.start_with?("4.")
require "redis-clustering" unless VERSION_4

def write(line)
  puts JSON.generate(line)
  $stdout.flush
end

def call(target, args)
  target.public_send(args[0].downcase, *args.drop(1))
end

def connect(request)
  nodes = request[:seeds].map { |seed| "redis://#{seed[:host]}:#{seed[:port]}" }
  options = { timeout: request[:timeout_ms] / 1000.0, replica: request[:replicas] }
  @client = VERSION_4 ? Redis.new(cluster: nodes, **options) : Redis::Cluster.new(nodes: nodes, **options)
  nil
end

def perform(request)
  queue = ->(batch) { request[:commands].each { |args| call(batch, args) } }
  case request[:op]
  when "connect" then connect(request)
  when "close" then @client.close.then { nil }
  when "command" then call(@client, request[:args])
  when "pipeline" then @client.pipelined(&queue)
  when "transaction" then @client.multi(&queue)
  when "script" then @client.eval(request[:script], keys: [request[:key]], argv: [request[:arg]])
  when "blpop" then @client.blpop(request[:key], timeout: request[:seconds])
  when "scan" then @client.scan_each(match: request[:match]).to_a
  end
end

# In version 4, a pipeline and a scan stay on one node.
workloads = %w[commands replica-reads transactions scripts blocking-reads] + (VERSION_4 ? [] : %w[pipelines scans])
write(
  client: "redis-rb",
  version: VERSION_4 ? Redis::VERSION : "#{Redis::VERSION}, redis-cluster-client #{Gem.loaded_specs['redis-cluster-client']&.version}",
  workloads: workloads,
  concurrent: false, # a client lets one thread in at a time
  resends: true, # see "Reconnections" in its README
  advice: { "runs-once": "reconnect_attempts: 0" }
)
$stdin.each_line do |line|
  request = JSON.parse(line, symbolize_names: true)
  write(id: request[:id], result: perform(request))
rescue StandardError => e
  write(id: request[:id], error: "#{e.class}: #{e.message}", traceback: e.backtrace&.first(4)&.join("\n"))
end
