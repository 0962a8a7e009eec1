/* Like probe.c, for the calls of an event loop. The preloaded library answers them without asking the simulated kernel,
   so it has to follow their effects itself. */
#include "server.h"

#include <arpa/inet.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#define ASK(call) (errno = 0, answer(__LINE__, #call, (long)(call)))

static struct sockaddr_in own = { AF_INET };
static int poller;

static void answer(int line, const char *question, long result) {
    printf("%d: %s -> %ld, errno %d\n", line, question, result, result < 0 ? errno : 0);
}

static int tcp(int flags) { return socket(AF_INET, SOCK_STREAM | flags, 0); }

/* `get` is getsockname or getpeername. */
static struct sockaddr_in end_of(int socket, __typeof__(getsockname) get) {
    struct sockaddr_in address = { 0 };
    get(socket, (void *)&address, &(socklen_t){ sizeof address });
    return address;
}

static int is_same(struct sockaddr_in one, struct sockaddr_in other) { return !memcmp(&one, &other, sizeof one); }

static int error_of(int socket) {
    int error = -1;
    getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
    return error;
}

static int bound(void) {
    int socket = tcp(SOCK_NONBLOCK);
    bind(socket, (void *)&own, sizeof own);
    return socket;
}

static int caller_of(int target) {
    struct sockaddr_in address = end_of(target, getsockname);
    int socket = tcp(SOCK_NONBLOCK);
    connect(socket, (void *)&address, sizeof address);
    return socket;
}

static void await(int socket) {
    struct epoll_event event = { EPOLLIN };
    epoll_ctl(poller, EPOLL_CTL_ADD, socket, &event);
    usleep(30000);
    ASK(epoll_wait(poller, &event, 1, 1000));
    epoll_ctl(poller, EPOLL_CTL_DEL, socket, &event);
}

static void new_sockets(void) {
    int first = tcp(0), second = tcp(SOCK_NONBLOCK | SOCK_CLOEXEC);
    ASK(fcntl(first, F_GETFL));
    ASK(fcntl(second, F_GETFL));
    close(first);
    ASK(tcp(0) == first);
    ASK(error_of(first));
    ASK(fcntl(second, F_GETFD));
}

static void connections(int listener) {
    char bytes[9];
    int near = caller_of(listener), other = caller_of(listener), refused = caller_of(bound());
    await(listener);
    int far = accept4(listener, 0, 0, SOCK_NONBLOCK);
    struct sockaddr_in local = end_of(far, getsockname), peer = end_of(far, getpeername);
    ASK(accept4(listener, 0, 0, 0) >= 0);
    ASK(accept4(listener, 0, 0, 0));
    ASK(accept4(listener, 0, 0, 1));
    ASK(error_of(other));
    ASK(error_of(refused));
    ASK(error_of(refused));
    ASK(is_same(local, end_of(listener, getsockname)));
    ASK(is_same(peer, end_of(near, getsockname)));
    write(near, "abc", 3);
    close(near);
    await(far);
    ASK(read(far, bytes, 2));
    ASK(read(far, bytes, sizeof bytes));
    ASK(read(far, bytes, sizeof bytes));
}

static void last_descriptors(int listener) {
    int above = tcp(0), last;
    dup2(above, 101);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 100, 200 });
    for (int socket; (socket = tcp(0)) >= 0;) last = socket;
    ASK(last);
    close(101);
    ASK(tcp(0));
    ASK(accept4(listener, 0, 0, 0));
}

static void run(int is_simulated) {
    own.sin_addr.s_addr = inet_addr(is_simulated ? "10.0.0.1" : "127.0.0.1");
    poller = epoll_create1(0);
    int listener = bound();
    listen(listener, 9);
    new_sockets();
    connections(listener);
    last_descriptors(listener);
    puts("end");
}
