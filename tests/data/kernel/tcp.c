// Probes TCP between two processes. `tcp serve ADDRESS PORT` prints its port; `tcp ask HOST PORT` prints the answers.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SHOW(call) do { long result = (call); printf("%s: %ld %s\n", #call, result, result < 0 ? strerror(errno) : ""); } while (0)
#define SET(link, level, name, ...) setsockopt(link, level, name, &__VA_ARGS__, sizeof(__VA_ARGS__))

static struct sockaddr_in server = { AF_INET };
static char block[1 << 20];

// Binds to the port, in network order, and stores the one that it has got.
static int bound(in_port_t *port) {
    struct sockaddr_in address = { AF_INET, *port, server.sin_addr };
    int link = socket(AF_INET, SOCK_STREAM, 0);
    bind(link, (void *)&address, sizeof address);
    getsockname(link, (void *)&address, &(socklen_t){ sizeof address });
    *port = address.sin_port;
    return link;
}

// The first byte of a connection selects what the server does with it.
static void *serve(void *argument) {
    int link = (long)argument, other;
    long total = 0, count;
    in_port_t port = 0;
    char order = 0;
    read(link, &order, 1);
    switch (order) {
    case 'n':
        while ((count = recv(link, block, sizeof block, MSG_WAITALL)) > 0) total += count;
        write(link, &total, sizeof total);
        break;
    case 'u': recv(link, &order, 1, MSG_PEEK); break;
    case 'l': SET(link, SOL_SOCKET, SO_LINGER, (struct linger){ 1, 0 }); break;
    case 's': return 0;
    case 'b':
    case 'q':
        other = bound(&port);
        if (order == 'q') listen(other, 0);
        write(link, &port, sizeof port);
        break;
    case 'x': recv(link, &order, 1, MSG_PEEK), _exit(0);
    }
    close(link);
    return 0;
}

static int reach(int link, in_port_t port) {
    return connect(link, (void *)&(struct sockaddr_in){ AF_INET, port, server.sin_addr }, sizeof server);
}

static int with_option(int name, int value) {
    int link = socket(AF_INET, SOCK_STREAM, 0);
    SET(link, IPPROTO_TCP, name, value);
    return link;
}

static int order(const char *text) {
    int link = with_option(TCP_NODELAY, 1);
    reach(link, server.sin_port), write(link, text, strlen(text));
    return link;
}

static long count_bytes(int send_buffer, int blocks) {
    long link = order("n"), total = 0;
    if (send_buffer) SET(link, SOL_SOCKET, SO_SNDBUF, send_buffer);
    SET(link, IPPROTO_TCP, TCP_USER_TIMEOUT, (int){ 60000 });
    while (blocks--) write(link, block, sizeof block);
    shutdown(link, SHUT_WR), read(link, &total, sizeof total);
    return total;
}

static long flood(int link) {
    for (int round = 0; round < 64; round++) if (write(link, block, sizeof block) < 0) return -1;
    return 0;
}

static void probe_names(const char *host) {
    char name[99], room[1024];
    struct hostent entry, *found = gethostbyname(strcpy(name, host));
    int error;
    strcpy(name, "reused");
    SHOW(strcmp(found->h_name, host));
    SHOW(gethostbyname_r(host, &entry, room, 4, &found, &error));
    SHOW(gethostbyname_r(host, &entry, room, sizeof room, &found, &error));
    SHOW(found == &entry && entry.h_addrtype == AF_INET && entry.h_length == 4 && !entry.h_addr_list[1] && !entry.h_aliases[0]);
    memcpy(&server.sin_addr, entry.h_addr, 4);
}

static void probe_ends(void) {
    int closed = order("c"), unread = order("u."), lingering = order("l");
    SHOW(read(closed, block, 9));
    SHOW(write(closed, block, 1));
    poll(&(struct pollfd){ closed, 0 }, 1, -1);
    SHOW(write(closed, block, 1));
    SHOW(read(unread, block, 9));
    SHOW(read(unread, block, 9));
    SHOW(read(lingering, block, 9));
}

static void probe_buffers(void) {
    int stalled = order("s"), impatient = order("s"), value;
    SHOW(count_bytes(0, 10));
    SHOW(count_bytes(100000, 2));
    SET(stalled, SOL_SOCKET, SO_SNDTIMEO, (struct timeval){ 0, 50000 });
    SHOW(flood(stalled));
    SHOW(SET(impatient, IPPROTO_TCP, TCP_USER_TIMEOUT, (int){ -1 }));
    SHOW(SET(impatient, IPPROTO_TCP, TCP_USER_TIMEOUT, (int){ 300 }));
    SHOW((getsockopt(impatient, IPPROTO_TCP, TCP_USER_TIMEOUT, &value, &(socklen_t){ 4 }), value));
    while (send(impatient, block, sizeof block, MSG_DONTWAIT) > 0) {}
    SHOW(read(impatient, block, 9));
    SHOW(SET(impatient, IPPROTO_TCP, TCP_SYNCNT, (int){ 128 }));
}

static void probe_connects(void) {
    in_port_t closed, full;
    read(order("b"), &closed, sizeof closed), read(order("q"), &full, sizeof full);
    SHOW(reach(with_option(TCP_SYNCNT, 1), closed));
    SHOW(reach(with_option(TCP_SYNCNT, 1), full));
    usleep(10000);
    SHOW(reach(with_option(TCP_SYNCNT, 1), full));
    SHOW(reach(with_option(TCP_USER_TIMEOUT, 300), full));
}

int main(int count, char **words) {
    setlinebuf(stdout), signal(SIGPIPE, SIG_IGN), alarm(60);
    server.sin_port = htons(atoi(words[3]));
    if (!strcmp(words[1], "serve")) {
        inet_aton(words[2], &server.sin_addr);
        int listener = bound(&server.sin_port);
        listen(listener, 9), printf("%d\n", ntohs(server.sin_port));
        for (pthread_t thread;;) pthread_create(&thread, 0, serve, (void *)(long)accept(listener, 0, 0));
    }
    probe_names(words[2]), probe_ends(), probe_buffers(), probe_connects();
    SHOW(read(order("x."), block, 9));
    puts("end");
}
