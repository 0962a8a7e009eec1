/* Like probe.c, for the calls that only users' programs make. Its argument is a folder with the file `real`, the folder
   `folder/inner`, and a symbolic link `link` to that. A native run changes only these, and uses a free port of 127.0.0.1. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/times.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#define ASK(call) (memset(text, 0, sizeof text), errno = 0, answer(__LINE__, #call, (long)(call)))

static char text[4096];
static struct stat status;

static void answer(int line, const char *question, long result) {
    printf("%d: %s -> %ld, errno %d, \"%s\"\n", line, question, result, result < 0 ? errno : 0, text);
}

static int events(int descriptor) {
    struct pollfd entry = { descriptor, POLLIN | POLLOUT | POLLRDHUP };
    poll(&entry, 1, 0);
    return entry.revents;
}

static int reported(int poller) {
    struct epoll_event event;
    return epoll_pwait(poller, &event, 1, 0, NULL) ? event.events : 0;
}

static int list(const char *path) {
    struct dirent **entries;
    int count = scandir(path, &entries, NULL, alphasort);
    for (int index = 0; index < count; index++) strcat(strcat(text, entries[index]->d_name), " ");
    return count;
}

static void links(void) {
    ASK(readlink("link", text, 99));
    ASK(readlink("link", text, 3));
    ASK(readlink("real", text, 99));
    ASK(readlinkat(AT_FDCWD, "missing", text, 99));
    ASK(readlink("/proc/self/exe", text, sizeof text));
    ASK(lstat("link", &status) ?: status.st_mode);
    ASK(stat("link/../inner", &status) ?: S_ISDIR(status.st_mode));
    ASK(open("link", O_NOFOLLOW));
    ASK(symlink("loop", "loop"));
    ASK(symlinkat("other", AT_FDCWD, "loop"));
    ASK(stat("loop", &status));
    ASK(link("real", "link/second") ?: stat("real", &status) ?: status.st_nlink);
    ASK(unlink("link") ?: list("folder/inner"));
}

static void real_files(void) {
    ASK(stat("real", &status) ?: status.st_mtim.tv_sec + status.st_mtim.tv_nsec + status.st_mode);
    ASK(access("real", X_OK));
    ASK(fchmodat(AT_FDCWD, "real", 0700, 0) ?: access("real", X_OK));
    int file = open("real", O_RDWR);
    ASK(strlen(strcpy(text, mmap(NULL, 4, PROT_READ, MAP_PRIVATE, file, 0))));
    ASK(mmap(NULL, 4, PROT_READ, MAP_PRIVATE, 999, 0));
    ASK(pwritev(file, ((struct iovec[]){ { "a", 1 }, { "b", 1 } }), 2, 1));
    ASK(preadv(file, ((struct iovec[]){ { text, 2 }, { text + 2, 99 } }), 2, 0));
    ASK(futimens(file, ((struct timespec[]){ { 5 }, { 7 } })) ?: stat("real", &status) ?: status.st_mtime);
    ASK(fcntl(file, F_SETLK, &(struct flock){ F_WRLCK }));
    ASK(fstatfs(file, &(struct statfs){ 0 }));
    ASK(ioctl(file, FIOCLEX) ?: fcntl(file, F_GETFD));
    ASK(ioctl(file, FIONCLEX) ?: fcntl(file, F_GETFD));
    ASK(syscall(SYS_close_range, file, file, 0) ?: close(file));
    ASK(open("real/below", O_CREAT, 0600));
    ASK(open("missing/below", O_CREAT, 0600));
    ASK(rmdir("folder"));
    ASK(unlink("folder"));
    ASK(rename("real", "folder"));
    ASK(rename("folder", "moved") ?: list("moved"));
    ASK(mkdir("folder", 0700) ?: list("folder"));
    ASK(unlink("real") ?: list("."));
    ASK(fchdir(open("moved/inner", O_RDONLY)) ?: read(open("second", O_RDONLY), text, 99));
    ASK(((double (*)(double))dlsym(dlopen("libm.so.6", RTLD_NOW), "sqrt"))(49));
}

static void transfer(int one, int other) {
    struct msghdr out = { .msg_iov = (struct iovec[]){ { "ab", 2 }, { "cdef", 4 } }, .msg_iovlen = 2 };
    struct msghdr in = { .msg_iov = (struct iovec[]){ { text, 1 }, { text + 1, 1 } }, .msg_iovlen = 2 };
    ASK(recv(other, text, 9, MSG_DONTWAIT));
    ASK(sendmsg(one, &out, MSG_NOSIGNAL));
    ASK(recv(other, text, 3, MSG_PEEK));
    ASK(recvmsg(other, &in, 0));
    ASK(readv(other, in.msg_iov, 2));
    fd_set sets[3] = { 0 };
    for (int index = 0; index < 3; index++) {
        FD_SET(one, &sets[index]);
        FD_SET(other, &sets[index]);
    }
    ASK(select(FD_SETSIZE, &sets[0], &sets[1], &sets[2], NULL));
    ASK(FD_ISSET(one, &sets[0]) + 2 * FD_ISSET(one, &sets[1]) + 4 * FD_ISSET(one, &sets[2]));
    ASK(shutdown(one, SHUT_WR));
    ASK(send(one, "x", 1, MSG_NOSIGNAL));
    ASK(recv(other, text, 9, MSG_WAITALL));
    ASK(events(other));
    ASK(write(other, "back", 4));
    ASK(close(other) ?: recv(one, text, 9, MSG_WAITALL));
    ASK(events(one));
}

static void own_connections(void) {
    int pair[2], listener = socket(AF_INET, SOCK_STREAM, 0), caller = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address;
    ASK(socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    ASK(getsockname(pair[0], (void *)&address, &(socklen_t){ sizeof address }) ?: address.sin_family);
    transfer(pair[0], pair[1]);
    address = (struct sockaddr_in){ AF_INET, 0, *(struct in_addr *)gethostbyname("127.0.0.1")->h_addr };
    ASK(bind(listener, (void *)&address, sizeof address) ?: listen(listener, 1));
    getsockname(listener, (void *)&address, &(socklen_t){ sizeof address });
    ASK(connect(caller, (void *)&address, sizeof address));
    transfer(caller, accept(listener, NULL, NULL));
}

static void edges(void) {
    int poller = epoll_create1(0), counter = eventfd(1, 0), ends[2];
    ASK(epoll_ctl(poller, EPOLL_CTL_ADD, counter, &(struct epoll_event){ EPOLLIN | EPOLLET }) ?: events(poller));
    ASK(reported(poller));
    ASK(reported(poller));
    ASK(eventfd_write(counter, 1) ?: reported(poller));
    ASK(epoll_ctl(poller, EPOLL_CTL_MOD, counter, &(struct epoll_event){ EPOLLIN | EPOLLONESHOT }) ?: reported(poller));
    ASK(eventfd_write(counter, 1) ?: reported(poller));
    for (int is_pipe = 0; is_pipe < 2; is_pipe++) {
        static char block[1 << 16];
        ASK(is_pipe ? pipe2(ends, O_NONBLOCK) : socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends));
        ASK(epoll_ctl(poller, EPOLL_CTL_ADD, ends[1], &(struct epoll_event){ EPOLLOUT | EPOLLET }) ?: reported(poller));
        while (write(ends[1], block, sizeof block) > 0) {}
        ASK(reported(poller));
        while (read(ends[0], block, sizeof block) > 0) {}
        ASK(reported(poller));
        ASK(reported(poller));
    }
}

static void tasks(void) {
    struct itimerval timer;
    ASK(alarm(100));
    ASK(getitimer(ITIMER_REAL, &timer) ?: timer.it_value.tv_sec > 50);
    ASK(alarm(0) > 50);
    ASK(times(&(struct tms){ 0 }) != -1);
    ASK(sigaltstack(&(stack_t){ .ss_sp = malloc(1 << 16), .ss_size = 1 << 16 }, NULL));
    pthread_attr_t attributes;
    char *stack;
    size_t size;
    ASK(pthread_getattr_np(pthread_self(), &attributes) ?: pthread_attr_getstack(&attributes, (void **)&stack, &size));
    ASK(stack < (char *)&size && (char *)&size < stack + size);
    sem_t *ready = mmap(NULL, sizeof *ready, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sem_init(ready, 1, 0);
    int child = fork(), end;
    if (child == 0) _exit(setpgid(0, 0) ?: sem_post(ready) ?: pause());
    ASK(sem_wait(ready) ?: getpgid(child) == child && getpgrp() != child);
    ASK(killpg(child, SIGTERM) ?: (wait(&end), end));
    if (vfork() == 0) _exit(3);
    ASK((wait(&end), end));
}

int main(int count, char **arguments) {
    setlinebuf(stdout);
    if (count != 2 || chdir(arguments[1]) != 0) return 1;
    links();
    real_files();
    own_connections();
    edges();
    tasks();
    puts("end");
}
