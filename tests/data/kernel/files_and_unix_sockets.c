/* Like user_program.c, for record locks, shared mappings, sendfile, file times and Unix sockets. Its argument is a folder
   with the file `real`. A native run changes only that folder, and connects only to its own sockets. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define ASK(call) (memset(text, 0, sizeof text), errno = 0, answer(__LINE__, #call, (long)(call)))
#define IN_CHILD(...) if (!fork()) { __VA_ARGS__; _exit(0); }
#define AT(path) (void *)&(struct sockaddr_un){ AF_UNIX, path }, sizeof(struct sockaddr_un)

static char text[256], large[1 << 20];
static struct stat status;
static int pair[2], number;

static void answer(int line, const char *question, long result) {
    dprintf(1, "%d: %s -> %ld, errno %d, \"%s\"\n", line, question, result, result < 0 ? errno : 0, text);
}

static int events(int descriptor) {
    struct pollfd entry = { descriptor, POLLIN | POLLOUT | POLLRDHUP };
    poll(&entry, 1, 0);
    return entry.revents;
}

static int lock(int file, int command, int kind, long start, long length) {
    struct flock range = { kind, SEEK_SET, start, length };
    int result = fcntl(file, command, &range);
    sprintf(text, "%d %ld %ld %d", range.l_type, range.l_start, range.l_len, range.l_pid == getppid() ? 1 : range.l_pid);
    return result;
}

static void record_locks(void) {
    int file = open("locked", O_RDWR | O_CREAT, 0600), second = open("locked", O_RDONLY);
    ASK(lock(second, F_SETLK, F_WRLCK, 0, 1));
    ASK(lock(file, F_SETLK, F_WRLCK, 1, -2));
    ASK(lock(file, F_SETLK, 9, 0, 1));
    ASK(lock(file, F_SETLK, F_WRLCK, 0, 10) | lock(file, F_SETLK, F_WRLCK, 10, 0));
    ASK(lock(file, F_SETLK, F_RDLCK, 20, 5) | lock(file, F_SETLK, F_UNLCK, 35, -5));
    IN_CHILD(
        for (int at = 19; at < 36; at++) ASK(lock(file, F_GETLK, F_WRLCK, at, 1));
        ASK(lock(file, F_SETLK, F_RDLCK, 20, 5));
        ASK(lock(file, F_SETLK, F_RDLCK, 20, 6)));
    wait(0);
    ASK(lock(file, F_SETLK, F_WRLCK, 0, 0));
    close(dup(second));
    ASK(lock(second, F_OFD_SETLK, F_RDLCK, 0, 0));
    ASK(lock(file, F_GETLK, F_WRLCK, 5, 1));
    close(second);
    ASK(lock(file, F_SETLK, F_WRLCK, 0, 1));
    /* Each waits for the other's lock, and exactly one is told so. */
    pipe(pair);
    IN_CHILD(lock(file, F_SETLK, F_WRLCK, 1, 1); write(pair[1], "", 1); _exit(lock(file, F_SETLKW, F_WRLCK, 0, 1) ? errno : 0));
    read(pair[0], text, 1);
    int error = lock(file, F_SETLKW, F_WRLCK, 1, 1) ? errno : 0;
    close(file);
    ASK((wait(&number), error + WEXITSTATUS(number)));
}

static char *map(int file, int flags, long offset) { return mmap(0, 2 * getpagesize(), PROT_READ | PROT_WRITE, flags, file, offset); }

static void mappings(void) {
    int file = open("real", O_RDWR);
    char *shared = map(file, MAP_SHARED, 0), *private = map(file, MAP_PRIVATE, 0);
    ASK(map(open("real", O_RDONLY), MAP_SHARED, 0));
    ASK((shared[0] = 'n', private[1] = '!', pread(file, text, 99, 0)));
    ASK((pwrite(file, " one", 4, 4), *strcpy(text, shared)));
    ASK((ftruncate(file, 2), ftruncate(file, 2 * getpagesize()), *strcpy(text, shared)));
    IN_CHILD(strcpy(map(file, MAP_SHARED, getpagesize()), "child"); raise(SIGKILL));
    ASK((wait(0), *strcpy(text, shared + getpagesize())));
    ASK(msync(shared, 2 * getpagesize(), MS_SYNC));
    /* The waiter has the semaphore at another address. */
    sem_init((sem_t *)(shared + 64), 1, 0);
    IN_CHILD(sem_wait((sem_t *)(map(file, MAP_SHARED, 0) + 64)));
    ASK((usleep(10000), sem_post((sem_t *)(shared + 64)), wait(0) > 0));
    /* A deleted file stays while it is mapped, even when others are freed. */
    close(file), close(file + 1), unlink("real");
    file = open("other", O_RDWR | O_CREAT, 0600);
    munmap(map(file, MAP_SHARED, 0), 2 * getpagesize()), ftruncate(file, 64 << 20), unlink("other"), close(file);
    ASK(*strcpy(text, shared + getpagesize()));
}

static void copies_and_times(void) {
    int from = open("from", O_RDWR | O_CREAT, 0600), to = open("to", O_RDWR | O_CREAT, 0600);
    off_t position = 2;
    pwrite(from, "abcdef", 6, 0), pipe(pair), unlink("from");
    ASK(sendfile(to, from, &position, 3));
    ASK(position);
    ASK(sendfile(pair[1], from, 0, 99));
    ASK(sendfile(to, from, 0, 99));
    ASK(pread(to, text, 99, 0));
    ASK(read(pair[0], text, 99));
    ASK(sendfile(pair[0], from, 0, 1));
    ASK(futimens(to, (struct timespec[]){ { 5 }, { -7 } }));
    ASK((fstat(to, &status), status.st_atime * 100 + status.st_mtime));
    ASK(futimens(to, (struct timespec[]){ { 0, UTIME_OMIT }, { 9 } }));
    ASK((fstat(to, &status), status.st_atime * 100 + status.st_mtime));
}

static int name(int (*call)(), int descriptor) {
    struct sockaddr_un address = {};
    socklen_t length = sizeof address;
    return call(descriptor, &address, &length) ?: (strcpy(text, address.sun_path), length);
}

static void named_sockets(void) {
    int server = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
    int late = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0), box = socket(AF_UNIX, SOCK_DGRAM, 0);
    ASK(listen(server, 0));
    ASK(bind(server, AT("missing/s")));
    ASK(bind(server, AT("s")));
    ASK(bind(client, AT("s")));
    ASK((chmod("s", 0600), stat("s", &status), status.st_mode));
    ASK(open("s", O_RDONLY));
    ASK(connect(client, AT("s")));
    ASK(events(client));
    ASK(listen(server, 0) | rename("s", "moved"));
    ASK(accept(server, 0, 0));
    ASK(connect(box, AT("moved")));
    ASK(connect(client, AT("moved")));
    ASK(connect(late, AT("moved")));
    ASK(write(client, "early", 5));
    ASK(events(server));
    int accepted = accept(server, 0, 0);
    ASK(read(accepted, text, 99));
    ASK(name(getpeername, client));
    ASK(name(getpeername, accepted));
    struct ucred peer;
    ASK((getsockopt(accepted, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }), peer.pid == getpid()));
    ASK(connect(late, AT("moved")) | close(server));
    ASK(read(late, text, 1));
    ASK(connect(socket(AF_UNIX, SOCK_STREAM, 0), AT("moved")));
    ASK(bind(box, AT("box")) | sendto(box, "self", 4, 0, AT("box")));
    struct sockaddr_un address;
    socklen_t length = sizeof address;
    ASK((recvfrom(box, text, 99, 0, &address, &length), strcat(text, address.sun_path), length));
    /* The kernel chooses an abstract name. */
    server = socket(AF_UNIX, SOCK_SEQPACKET, 0), length = sizeof address;
    ASK(bind(server, &address, 2) | listen(server, 1) | getsockname(server, &address, &length));
    ASK(connect(socket(AF_UNIX, SOCK_SEQPACKET, 0), &address, length) + length);
}

/* Sends or receives `text` with a descriptor in `number`. */
static int pass(ssize_t (*call)(), int link, int length, int room) {
    struct { struct cmsghdr header; int file; } control = { { CMSG_LEN(4), SOL_SOCKET, SCM_RIGHTS }, number };
    struct msghdr message = { 0, 0, (struct iovec[]){ { text, 1 }, { text + 1, length - 1 } }, 2, &control, room };
    int result = call(link, &message, 0);
    sprintf(text + strlen(text), " %d %zu", message.msg_flags, message.msg_controllen);
    number = control.file;
    return result;
}

static void socket_pair(int kind) {
    int ends[2];
    ASK(socketpair(AF_UNIX, kind | SOCK_NONBLOCK, 0, pair));
    ASK((getsockopt(pair[0], SOL_SOCKET, SO_TYPE, &number, &(socklen_t){ 4 }), number));
    write(pair[0], "first", 5), write(pair[0], "", 0), write(pair[0], "second", 6);
    ASK((ioctl(pair[1], FIONREAD, &number), number));
    ASK(recv(pair[1], text, 99, MSG_PEEK));
    ASK(pass(recvmsg, pair[1], 3, 24));
    for (int round = 0; round < 3; round++) ASK(readv(pair[1], (struct iovec[]){ { text, 2 }, { text + 2, 9 } }, 2));
    pipe2(ends, O_NONBLOCK), number = ends[1];
    for (int round = 0; round < 3; round++) ASK((strcpy(text, "file"), pass(sendmsg, pair[0], 4, 24)));
    close(ends[1]);
    ASK(pass(recvmsg, pair[1], 99, 0));
    ASK(pass(recvmsg, pair[1], 99, 24));
    ASK((write(number, "passed", 6), close(number), read(ends[0], text, 99)));
    ASK(events(ends[0]));
    while (write(pair[0], large, 9999) > 0) {}
    ASK(events(pair[0]));
    ASK((close(pair[1]), events(ends[0])));
    ASK(events(pair[0]));
    ASK(read(pair[0], text, 1));
    ASK(read(pair[0], text, 1));
    ASK(send(pair[0], "x", 1, MSG_NOSIGNAL));
}

int main(int count, char **words) {
    if (count < 2 || chdir(words[1])) return 1;
    record_locks();
    mappings();
    copies_and_times();
    named_sockets();
    socket_pair(SOCK_STREAM), socket_pair(SOCK_DGRAM), socket_pair(SOCK_SEQPACKET);
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    IN_CHILD(write(pair[0], large, sizeof large); shutdown(pair[0], SHUT_WR));
    ASK(recv(pair[1], large, sizeof large, MSG_WAITALL));
    ASK(read(pair[1], text, 1));
    dprintf(1, "end\n");
}
