/* Talks to itself, and prints each rare behaviour of a socket that it meets. */
#include "server.h"

#include <arpa/inet.h>

static struct sockaddr_in address = { AF_INET };
static char sent[100000], received[sizeof sent];

static int dial(void) {
    int caller = socket(AF_INET, SOCK_STREAM, 0);
    connect(caller, (void *)&address, sizeof address);
    fcntl(caller, F_SETFL, O_NONBLOCK);
    return caller;
}

static void transfer(int near, int far, int length, const char *if_short, const char *if_split) {
    for (int done = 0; done < length; usleep(5000)) {
        int end = done + write(near, sent + done, length - done);
        if (done == 0 && end < length) puts(if_short);
        while ((done += read(far, received + done, end - done)) < end) fputs(if_split, stdout);
    }
    if (memcmp(sent, received, length) != 0) puts("corrupt");
}

static int is_reset(int socket) {
    usleep(5000);
    return read(socket, received, 1) < 0 && errno == ECONNRESET;
}

static void run(int is_simulated) {
    int listener = socket(AF_INET, SOCK_STREAM, 0), near, far;
    for (int index = 0; index < sizeof sent; index++) sent[index] = index % 251;
    address = (struct sockaddr_in){ AF_INET, htons(7000), { inet_addr("10.0.0.1") } };
    bind(listener, (void *)&address, sizeof address);
    listen(listener, 511);
    for (int round = 0; round < 10; round++) {
        near = dial(), far = accept(listener, 0, 0);
        /* Together these exceed a small buffer, but each finds it empty. */
        for (int index = 0; index < 5; index++) transfer(near, far, 1400, "corrupt", "split reads\n");
        for (int index = 0; index < 5; index++) transfer(near, far, 3000, "short writes", "");
        close(far);
        if (is_reset(near)) puts("resets");
    }
    int size;
    near = dial(), far = accept(listener, 0, 0);
    getsockopt(near, SOL_SOCKET, SO_SNDBUF, &size, &(socklen_t){ sizeof size });
    transfer(near, far, sizeof sent, size < sizeof sent ? "small send buffers" : "short writes", "");
    for (int index = 0; index < 10; index++) near = dial();
    if (is_reset(near)) puts("a short backlog");
    puts("end");
}
