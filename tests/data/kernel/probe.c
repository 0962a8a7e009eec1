/* Asks the kernel questions, and prints one answer on each line. Linux and the simulated kernel must print the same.
   A native run uses only free ports of 127.0.0.1, and files in its working directory. */
#include "server.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>

#define ASK(call) (errno = 0, answer(__LINE__, #call, (long)(call)))
#define OPENS(call) (errno = 0, answer(__LINE__, #call, closed(call)))

static char buffer[1 << 20];
static struct sockaddr_in own = { AF_INET };
static volatile int signals[NSIG];

static void answer(int line, const char *question, long result) {
    printf("%d: %s -> %ld, errno %d\n", line, question, result, result < 0 ? errno : 0);
}

static int closed(int descriptor) { return descriptor < 0 ? descriptor : close(descriptor); }
static void count_signal(int number) { signals[number]++; }
/* Lets packets arrive, and lets other processes run until they block. */
static void settle(void) { usleep(30000); }

static int events(int descriptor) {
    struct pollfd entry = { descriptor, POLLIN | POLLOUT | POLLRDHUP };
    poll(&entry, 1, 0);
    return entry.revents;
}

static int set(int socket, int level, int name, int value) {
    return setsockopt(socket, level, name, &value, sizeof value);
}

static int get(int socket, int level, int name) {
    int value;
    return getsockopt(socket, level, name, &value, &(socklen_t){ sizeof value }) < 0 ? -1 : value;
}

static int unread(int descriptor) {
    int count;
    return ioctl(descriptor, FIONREAD, &count) < 0 ? -1 : count;
}

static int tcp(void) { return socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0); }

static struct sockaddr_in address_of(int socket) {
    struct sockaddr_in address;
    getsockname(socket, (void *)&address, &(socklen_t){ sizeof address });
    return address;
}

static int bind_to(int socket, struct sockaddr_in address) { return bind(socket, (void *)&address, sizeof address); }
static int call(int socket, struct sockaddr_in address) { return connect(socket, (void *)&address, sizeof address); }

static int open_port(int backlog) {
    int listener = tcp();
    set(listener, SOL_SOCKET, SO_REUSEADDR, 1);
    bind_to(listener, own);
    listen(listener, backlog);
    return listener;
}

struct pair { int near, far; };

static struct pair connected(void) {
    int listener = open_port(9), near = tcp();
    call(near, address_of(listener));
    settle();
    struct pair pair = { near, accept4(listener, 0, 0, SOCK_NONBLOCK) };
    close(listener);
    return pair;
}

static int status_of(int child) {
    int status;
    return waitpid(child, &status, 0) < 0 ? -1 : status;
}

static struct stat described(int descriptor) {
    struct stat status = { 0 };
    fstat(descriptor, &status);
    return status;
}

static int created(const char *path, const char *text) {
    int file = open(path, O_RDWR | O_CREAT | O_TRUNC, 0666);
    write(file, text, strlen(text));
    return file;
}

static int entries_in(const char *path) {
    DIR *folder = opendir(path);
    int count = 0;
    if (!folder) return -1;
    while (readdir(folder)) count++;
    closedir(folder);
    return count;
}

static void unconnected_sockets(void) {
    int socket = tcp();
    ASK(events(socket));
    ASK(read(socket, buffer, 1));
    ASK(send(socket, "x", 1, MSG_NOSIGNAL));
    ASK(shutdown(socket, SHUT_RDWR));
    ASK(accept(socket, 0, 0));
    ASK(lseek(socket, 0, SEEK_SET));
    ASK(pread(socket, buffer, 1, 0));
    ASK(connect(socket, (void *)&own, 3));
    ASK(listen(0, 1));
}

static void binding(void) {
    int listener = open_port(9), other = tcp(), first = tcp(), second = tcp();
    ASK(address_of(listener).sin_port != 0);
    ASK(bind_to(other, address_of(listener)));
    set(other, SOL_SOCKET, SO_REUSEADDR, 1);
    ASK(bind_to(other, address_of(listener)));
    ASK(bind_to(listener, own));
    ASK(bind(other, (void *)&own, 3));
    ASK(read(listener, buffer, 1));
    ASK(accept(listener, 0, 0));
    ASK(accept4(listener, 0, 0, 1));
    ASK(get(listener, SOL_SOCKET, SO_ACCEPTCONN));
    set(first, SOL_SOCKET, SO_REUSEADDR, 1);
    bind_to(first, own);
    ASK(bind_to(second, address_of(first)));
    ASK(bind_to(other, address_of(first)));
    ASK(listen(first, 1));
    ASK(listen(other, 1));
}

static void connecting(void) {
    int listener = open_port(9), near = tcp(), refused = tcp(), silent = tcp();
    ASK(call(near, address_of(listener)));
    settle();
    ASK(events(near));
    ASK(events(listener));
    ASK(call(near, address_of(listener)));
    ASK(call(near, address_of(listener)));
    ASK(listen(near, 1));
    int far = accept(listener, 0, 0);
    ASK(fcntl(far, F_GETFL));
    ASK(call(far, address_of(listener)));
    bind_to(silent, own);
    ASK(call(refused, address_of(silent)));
    settle();
    ASK(events(refused));
    ASK(call(refused, address_of(silent)));
    ASK(call(refused, address_of(listener)));
    ASK(call(socket(AF_INET, SOCK_STREAM, 0), address_of(silent)));
    ASK(call(socket(AF_INET, SOCK_STREAM, 0), address_of(listener)));
}

static void backlog(void) {
    int listener = open_port(2), callers[5];
    for (int index = 0; index < 5; index++) {
        call(callers[index] = tcp(), address_of(listener));
        settle();
        ASK(events(callers[index]));
    }
    ASK(call(callers[4], address_of(listener)));
    ASK(write(callers[4], "x", 1));
    close(listener);
    settle();
    ASK(events(callers[0]));
    ASK(read(callers[0], buffer, 1));
}

static void closing(void) {
    struct pair pair = connected();
    write(pair.far, "last", 4);
    close(pair.far);
    settle();
    ASK(events(pair.near));
    ASK(unread(pair.near));
    ASK(read(pair.near, buffer, 9));
    ASK(read(pair.near, buffer, 9));
    ASK(write(pair.near, "x", 1));
    settle();
    ASK(events(pair.near));
    ASK(write(pair.near, "x", 1));
    ASK(signals[SIGPIPE]);
    ASK(send(pair.near, "x", 1, MSG_NOSIGNAL));
    ASK(signals[SIGPIPE]);
    ASK(events(pair.near));
    ASK(getpeername(pair.near, (void *)buffer, &(socklen_t){ 99 }));

    pair = connected();
    ASK(shutdown(pair.near, 7));
    ASK(shutdown(pair.near, SHUT_RDWR));
    settle();
    ASK(read(pair.near, buffer, 1));
    ASK(send(pair.near, "x", 1, MSG_NOSIGNAL));
    ASK(read(pair.far, buffer, 1));
}

static void resets(void) {
    struct pair pair = connected();
    write(pair.near, "unread", 6);
    settle();
    write(pair.far, "last", 4);
    close(pair.far);
    settle();
    ASK(events(pair.near));
    ASK(read(pair.near, buffer, 9));
    ASK(read(pair.near, buffer, 9));
    ASK(read(pair.near, buffer, 9));

    pair = connected();
    setsockopt(pair.far, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 }, sizeof(struct linger));
    close(pair.far);
    settle();
    ASK(send(pair.near, "x", 1, MSG_NOSIGNAL));
    ASK(send(pair.near, "x", 1, MSG_NOSIGNAL));
    ASK(get(pair.near, SOL_SOCKET, SO_ERROR));
}

static void options_and_buffers(void) {
    struct pair pair = connected();
    ASK(get(pair.near, SOL_SOCKET, SO_TYPE));
    ASK(get(pair.far, SOL_SOCKET, SO_REUSEADDR));
    ASK(get(pair.near, IPPROTO_TCP, TCP_NODELAY));
    ASK(set(pair.near, IPPROTO_TCP, TCP_NODELAY, 5));
    ASK(get(pair.near, IPPROTO_TCP, TCP_NODELAY));
    ASK(set(pair.near, IPPROTO_TCP, TCP_KEEPIDLE, 300));
    ASK(get(pair.near, IPPROTO_TCP, TCP_KEEPIDLE));
    ASK(setsockopt(pair.near, SOL_SOCKET, SO_KEEPALIVE, "", 1));
    ASK(set(pair.near, SOL_SOCKET, SO_SNDBUF, 1));
    ASK(get(pair.near, SOL_SOCKET, SO_SNDBUF));
    ASK(set(pair.near, SOL_SOCKET, SO_SNDBUF, 10000));
    ASK(get(pair.near, SOL_SOCKET, SO_SNDBUF));
    ASK(write(pair.near, buffer, sizeof buffer) < sizeof buffer);
    while (write(pair.near, buffer, sizeof buffer) > 0);
    ASK(write(pair.near, buffer, 0));
    fcntl(pair.far, F_SETFL, 0);
    setsockopt(pair.far, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 0, 20000 }, sizeof(struct timeval));
    while (read(pair.far, buffer, sizeof buffer) > 0);
    ASK(read(pair.far, buffer, 1));
    ASK(events(pair.near));
}

static void access_modes_and_offsets(void) {
    int file = created("a", "hello"), reader = open("a", O_RDONLY), appender = open("a", O_WRONLY | O_APPEND);
    ASK(fcntl(reader, F_GETFL));
    ASK(fcntl(appender, F_GETFL));
    ASK(write(reader, "x", 1));
    ASK(pwrite(reader, "x", 1, 0));
    ASK(ftruncate(reader, 0));
    ASK(fsync(reader));
    ASK(read(appender, buffer, 1));
    ASK(pread(appender, buffer, 1, 0));
    ASK(write(appender, "!!", 2));
    ASK(lseek(appender, 0, SEEK_CUR));
    ASK(pwrite(appender, "?", 1, 0));
    ASK(lseek(file, 0, SEEK_END));
    ASK(lseek(file, -99, SEEK_CUR));
    ASK(lseek(file, 0, 99));
    ASK(pread(file, buffer, 1, -1));
    ASK(ftruncate(file, -1));
    ASK(lseek(file, 20, SEEK_SET));
    ASK(write(file, "", 0));
    ASK(described(file).st_size);
    ASK(write(file, "z", 1));
    ASK(pread(reader, buffer, 99, 10) * 1000 + buffer[0]);
    ASK(lseek(dup(file), 0, SEEK_CUR));
}

static void identity_and_times(void) {
    long before = time(0);
    umask(027);
    int file = created("b", "hello"), reader = open("b", O_RDONLY), other = created("c", "");
    ASK(umask(022));
    ASK(described(file).st_mode);
    ASK(fchmod(file, 0600));
    ASK(described(reader).st_mode);
    ASK(described(file).st_uid == geteuid());
    ASK(labs(described(file).st_mtime - before) < 60);
    ASK(described(file).st_ino == described(reader).st_ino);
    ASK(described(file).st_ino == described(other).st_ino);
    ASK(rename("c", "b"));
    ASK(described(open("b", O_RDONLY)).st_ino == described(other).st_ino);
    ASK(described(file).st_nlink);
    ASK(write(file, "!", 1));
    ASK(read(reader, buffer, 99));
    ASK(fsync(file));
}

static void locks(void) {
    int first = created("lock", ""), second = open("lock", O_RDONLY), copy = dup(first);
    ASK(flock(first, LOCK_SH));
    ASK(flock(second, LOCK_SH | LOCK_NB));
    ASK(flock(second, LOCK_EX | LOCK_NB));
    ASK(flock(copy, LOCK_EX | LOCK_NB));
    close(first);
    ASK(flock(second, LOCK_SH | LOCK_NB));
    close(copy);
    ASK(flock(second, LOCK_EX | LOCK_NB));
    ASK(flock(second, 0));
    close(created("next", ""));
    rename("next", "lock");
    ASK(flock(open("lock", O_RDONLY), LOCK_EX | LOCK_NB));
}

static void directories(void) {
    ASK(mkdir("d", 0755));
    ASK(mkdir("d", 0755));
    ASK(mkdir("missing/d", 0755));
    int file = created("d/f", "x");
    ASK(mkdir("d/f/g", 0755));
    OPENS(open("d", O_RDWR));
    OPENS(open("d", O_CREAT | O_EXCL, 0644));
    OPENS(open("d/f", O_DIRECTORY));
    OPENS(open("d/f/", O_RDONLY));
    OPENS(open("d/f/g", O_WRONLY | O_CREAT, 0644));
    OPENS(open("", O_RDONLY));
    OPENS(open(memset(calloc(1, 300), 'n', 256), O_WRONLY | O_CREAT, 0644));
    ASK(read(open("d", O_RDONLY), buffer, 1));
    ASK(truncate("d", 0));
    ASK(unlink("d"));
    ASK(rmdir("d"));
    ASK(rmdir("d/f"));
    ASK(chdir("d/f"));
    ASK(entries_in("d"));
    ASK(rename("d/f", "missing/f"));
    ASK(rename("a", "d"));
    ASK(rename("d", "a"));
    ASK(rename("d", "d/inner"));
    ASK(rename("d", "e"));
    ASK(write(file, "y", 1));
    ASK(read(open("e/f", O_RDONLY), buffer, 9));
    ASK(access("d", F_OK));
    ASK(unlink("e/f"));
    ASK(entries_in("e"));
    ASK(unlinkat(AT_FDCWD, "e", AT_REMOVEDIR));
}

static void pipes_and_polling(void) {
    int ends[2], poller = epoll_create1(EPOLL_CLOEXEC), counter = eventfd(0, EFD_NONBLOCK);
    struct epoll_event event = { EPOLLIN };
    pipe2(ends, O_NONBLOCK);
    ASK(fcntl(ends[0], F_GETFL));
    ASK(fcntl(ends[1], F_GETFL));
    ASK(write(ends[0], "x", 1));
    ASK(write(ends[1], buffer, sizeof buffer));
    ASK(unread(ends[0]));
    ASK(events(ends[1]));
    ASK(epoll_create(0));
    ASK(epoll_wait(poller, &event, 0, 0));
    ASK(epoll_ctl(poller, EPOLL_CTL_ADD, poller, &event));
    ASK(epoll_ctl(poller, EPOLL_CTL_ADD, open("a", O_RDONLY), &event));
    ASK(epoll_ctl(poller, EPOLL_CTL_MOD, ends[0], &event));
    ASK(read(counter, buffer, 4));
    ASK(write(counter, buffer, 4));
    ASK(fcntl(poller, F_GETFD));
    ASK(fcntl(dup(poller), F_GETFD));
    ASK(dup3(poller, poller, 0));
    ASK(read(ends[0], buffer, sizeof buffer));
    close(ends[0]);
    ASK(events(ends[1]));
    ASK(write(ends[1], "x", 1));
    ASK(signals[SIGPIPE]);
}

static void room_in_pipes(void) {
    int ends[2];
    pipe2(ends, O_NONBLOCK);
    write(ends[1], buffer, sizeof buffer);
    ASK(read(ends[0], buffer, 10));
    ASK(write(ends[1], buffer, 5));
    ASK(read(ends[0], buffer, 5000));
    ASK(events(ends[1]));
    ASK(write(ends[1], buffer, 8192));
    ASK(read(ends[0], buffer, sizeof buffer));
    ASK(write(ends[1], buffer, 5));
    ASK(read(ends[0], buffer, 5));
    ASK(write(ends[1], buffer, sizeof buffer));
    close(ends[0]);
    close(ends[1]);
}

static void children_and_signals(void) {
    int ends[2], child, count, total = 0;
    pipe(ends);
    if ((child = fork()) == 0) _exit(write(ends[1], buffer, 300000) == 300000);
    close(ends[1]);
    while ((count = read(ends[0], buffer, 5000)) > 0) total += count;
    ASK(total);
    ASK(status_of(child));
    pipe(ends);
    close(ends[0]);
    if ((child = fork()) == 0) _exit((signal(SIGPIPE, SIG_DFL), write(ends[1], "x", 1)));
    ASK(status_of(child));
    signal(SIGCHLD, SIG_IGN);
    if ((child = fork()) == 0) _exit(0);
    ASK(status_of(child));
    signal(SIGCHLD, SIG_DFL);
    ASK(sigaction(SIGSTOP, &(struct sigaction){ .sa_handler = count_signal }, 0));
    ASK(kill(getpid(), 99));
    ASK(nanosleep(&(struct timespec){ -1, 0 }, 0));
    ASK(nanosleep(&(struct timespec){ 0, 1000000000 }, 0));
    ASK(clock_gettime(99, &(struct timespec){ 0 }));
}

static void limits(void) {
    struct rlimit limit = { 300, 200 };
    int listener = open_port(9), ends[2], last;
    call(tcp(), address_of(listener));
    settle();
    ASK(setrlimit(RLIMIT_NOFILE, &limit));
    ASK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 200, 300 }));
    ASK((getrlimit(RLIMIT_NOFILE, &limit), limit.rlim_cur));
    ASK(getrlimit(99, &limit));
    ASK(dup2(1, 200));
    ASK(fcntl(1, F_DUPFD, 200));
    for (int copy; (copy = dup(1)) >= 0;) last = copy;
    ASK(last);
    ASK(tcp());
    ASK(open("a", O_RDONLY));
    ASK(accept(listener, 0, 0));
    close(last);
    ASK(pipe(ends));
    ASK(accept(listener, 0, 0));
}

/* The sequences below are those of servers: replication, the append-only file, children and threads. */

static void replication_sockets(void) {
    struct pair pair = connected();
    struct sockaddr_in peer;
    int poller = epoll_create(1024), child;
    struct epoll_event event = { EPOLLIN | EPOLLOUT };
    ASK(writev(pair.near, (struct iovec[]){ { "ab", 2 }, { "", 0 }, { "cde", 3 } }, 3));
    ASK(writev(pair.near, 0, 0));
    settle();
    ASK(epoll_ctl(poller, EPOLL_CTL_ADD, pair.far, &event));
    ASK(epoll_ctl(poller, EPOLL_CTL_ADD, pair.far, &event));
    ASK((epoll_wait(poller, &event, 1, 0), event.events));
    ASK(recv(pair.far, buffer, 2, 0));
    ASK(read(pair.far, buffer, 0));
    ASK(read(pair.far, buffer, 99));
    getpeername(pair.far, (void *)&peer, &(socklen_t){ sizeof peer });
    ASK(peer.sin_port == address_of(pair.near).sin_port);
    ASK(set(pair.far, IPPROTO_TCP, TCP_KEEPINTVL, 0));
    ASK(set(pair.far, IPPROTO_TCP, TCP_KEEPIDLE, 40000));
    ASK(described(pair.far).st_mode & S_IFMT);
    ASK(fsync(pair.far));
    if ((child = fork()) == 0) pause();
    close(pair.far);
    settle();
    ASK(events(pair.near));
    ASK(epoll_wait(poller, &event, 1, 0));
    kill(child, SIGKILL);
    ASK(status_of(child));
    settle();
    ASK(events(pair.near));
    ASK(epoll_wait(poller, &event, 1, 0));

    pair = connected();
    if ((child = fork()) == 0) pause();
    ASK(shutdown(pair.far, SHUT_RDWR));
    settle();
    ASK(events(pair.near));
    ASK(events(pair.far));
    kill(child, SIGKILL);
    status_of(child);
}

static void failed_connections(void) {
    int silent = tcp(), caller = tcp(), listener = open_port(9), bound = tcp(), early = tcp();
    bind_to(silent, own);
    call(caller, address_of(silent));
    settle();
    ASK(write(caller, "x", 1));
    ASK(get(caller, SOL_SOCKET, SO_ERROR));
    ASK(read(caller, buffer, 1));
    ASK(events(caller));
    bind_to(bound, own);
    int port = address_of(bound).sin_port;
    call(bound, address_of(listener));
    ASK(address_of(bound).sin_port == port);
    settle();
    ASK(address_of(bound).sin_port == port);
    close(accept(listener, 0, 0));
    call(early, address_of(listener));
    ASK(address_of(early).sin_addr.s_addr == own.sin_addr.s_addr);
    settle();
    write(early, "PING", 4);
    close(early);
    settle();
    int late = accept(listener, 0, 0);
    ASK(read(late, buffer, 9));
    ASK(read(late, buffer, 9));
    struct addrinfo *found, hints = { AI_NUMERICHOST, AF_INET, SOCK_STREAM };
    ASK(getaddrinfo("no number", "1", &hints, &found) == EAI_NONAME);
    ASK(getaddrinfo("::1", "1", &hints, &found) == EAI_ADDRFAMILY);
}

static void persistence(void) {
    struct stat status;
    char name[] = "config.XXXXXX";
    mkdir("aof", 0755);
    int log = open("aof/1", O_WRONLY | O_APPEND | O_CREAT, 0644), folder = open("aof", O_RDONLY);
    ASK(write(log, "abcdef", 6));
    ASK(ftruncate(log, 2));
    ASK(lseek(log, 0, SEEK_CUR));
    ASK(write(log, "x", 1));
    ASK(lseek(log, 0, SEEK_END));
    ASK(fdatasync(log));
    ASK(fsync(folder));
    ASK(sync_file_range(log, 0, 3, SYNC_FILE_RANGE_WRITE));
    ASK(sync_file_range(-1, 0, 3, SYNC_FILE_RANGE_WRITE));
    ASK(posix_fadvise(log, 0, 0, POSIX_FADV_DONTNEED));
    ASK(posix_fadvise(-1, 0, 0, POSIX_FADV_DONTNEED));
    ASK(truncate("aof/1", 1));
    ASK(truncate("aof/2", 1));
    ASK((stat("aof/1", &status), status.st_size));
    ASK((stat("aof", &status), status.st_mode));
    ASK(fstatat(folder, "1", &status, 0));
    ASK(rename("aof/2", "aof/3"));
    ASK(rename("aof/1", "aof/1"));
    FILE *stream = fopen("aof/1", "a+");
    fputs("line\n", stream);
    ASK(ftello(stream));
    rewind(stream);
    ASK(strlen(fgets(buffer, 99, stream)));
    ASK(fclose(stream));
    ASK(fdopen(log, "r") == 0);
    int temporary = mkostemp(name, O_CLOEXEC);
    ASK(described(temporary).st_mode);
    ASK(fcntl(temporary, F_GETFD));
    ASK(access("aof/1", W_OK));
    ASK(chmod("aof/2", 0600));
    ASK(isatty(log));
    ASK(close(log));
    ASK(close(log));
}

static void *rest(void *unused) {
    for (;;) sleep(9);
}

static void timers_and_threads(void) {
    pthread_t thread;
    void *result;
    int ends[2], child, status;
    sigaction(SIGALRM, &(struct sigaction){ .sa_handler = count_signal }, 0);
    pipe(ends);
    setitimer(ITIMER_REAL, &(struct itimerval){ { 0, 50000 }, { 0, 50000 } }, 0);
    ASK(read(ends[0], buffer, 1));
    ASK(poll(0, 0, 5000));
    ASK(write(ends[1], buffer, sizeof buffer));
    ASK(setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, 0));
    ASK(setitimer(ITIMER_REAL, &(struct itimerval){ { 0, 0 }, { 0, 1000000 } }, 0));
    setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, 0);
    pthread_create(&thread, 0, rest, 0);
    ASK(pthread_kill(thread, 0));
    ASK(pthread_cancel(thread));
    ASK((pthread_join(thread, &result), result == PTHREAD_CANCELED));
    int parent = getpid();
    if ((child = fork()) == 0) _exit(getppid() == parent ? 255 : 1);
    settle();
    ASK(kill(child, SIGUSR1));
    ASK(status_of(child));
    ASK(kill(child, 0));
    if ((child = fork()) == 0) pause();
    ASK(waitpid(-1, &status, WNOHANG));
    kill(child, SIGTERM);
    ASK(status_of(child));
}

static void run(int is_simulated) {
    own.sin_addr.s_addr = inet_addr(is_simulated ? "10.0.0.1" : "127.0.0.1");
    signal(SIGPIPE, count_signal);
    void (*const groups[])(void) = {
        unconnected_sockets, binding, connecting, backlog, closing, resets, options_and_buffers,
        access_modes_and_offsets, identity_and_times, locks, directories,
        pipes_and_polling, room_in_pipes, children_and_signals,
        replication_sockets, failed_connections, persistence, timers_and_threads, limits,
    };
    for (size_t index = 0; index < sizeof groups / sizeof *groups; index++) groups[index]();
    puts("end");
}
