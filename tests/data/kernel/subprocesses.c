/* Like probe.c, for subprocesses, waits for signals, and timers. Its argument is a folder, in which a
   native run creates three files. It signals only itself and its children. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define ASK(call) (memset(text, 0, sizeof text), errno = 0, answer(__LINE__, #call, (long)(call)))

static char text[4096];
static volatile int handled, value;
static sem_t done;
static const struct itimerspec soon = { .it_value.tv_nsec = 1000000 }, late = { { 7 }, { 1000 } };

static void answer(int line, const char *question, long result) {
    printf("%d: %s -> %ld, errno %d, \"%s\"\n", line, question, result, result < 0 ? errno : 0, text);
}

static void handle(int number, siginfo_t *info, void *context) { handled++, value = info->si_status; }
static void catch(int number) { sigaction(number, &(struct sigaction){ .sa_sigaction = handle, .sa_flags = SA_SIGINFO }, 0); }
static void notify(union sigval given) { value = given.sival_int, sem_post(&done); }

static int is_blocked(int number) {
    sigset_t mask;
    return sigprocmask(SIG_BLOCK, 0, &mask), sigismember(&mask, number);
}

static int status_of(int child) {
    int status;
    return waitpid(child, &status, 0) < 0 ? -1 : status;
}

static int spawn(const char *path, posix_spawn_file_actions_t *actions) {
    int child;
    errno = posix_spawn(&child, path, actions, 0, (char *[]){ "name", "a b", "", 0 }, 0);
    return errno ? -1 : status_of(child);
}

static const char *create(const char *path, const char *content, int mode) {
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC, mode);
    return write(file, content, strlen(content)), close(file), path;
}

static void programs(void) {
    ASK(system("echo a b | tr a-z A-Z; echo c | grep d; echo $?; echo e > /dev/stdout | tr e E; exit 3"));
    ASK(system("bash -c 'cmp -s <(echo a) <(echo b)'"));
    ASK(system("sleep 100 & kill $!; wait $!"));
    ASK(system("cat /proc/self/cmdline | tr '\\0' +; readlink /proc/self/exe; head -c 2 /dev/zero | od"));
    ASK(spawn("missing", 0));
    ASK(spawn(".", 0));
    ASK(spawn(create("text", "#!/bin/sh\n", 0644), 0));
    ASK(spawn(create("script", "echo\n", 0755), 0));
    ASK(spawn(create("script", "#!/bin/sh\r\n", 0755), 0));
    ASK(spawn(create("script", "#!script\n", 0755), 0));
    ASK(spawn(create("script", "#! /bin/echo  one  word \n", 0755), 0));
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, "output", O_WRONLY | O_CREAT | O_EXCL, 0600);
    ASK(spawn("/bin/echo", &actions));
    ASK(spawn("/bin/echo", &actions));
    ASK(read(open("output", O_RDONLY), text, 99));
    ASK(execl("/bin/true", memset(calloc(200001, 1), 'x', 200000), NULL));
    int ends[2];
    ASK((pipe(ends), fcntl(ends[1], F_GETPIPE_SZ)));
    ASK(setresuid(-1, geteuid(), -1) | setregid(-1, -1) | setuid(getuid()));
    ASK(sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){ 0 }));
}

static void children(void) {
    siginfo_t info;
    int child = vfork();
    if (!child) setsid(), execlp("sleep", "sleep", "100", NULL), _exit(1);
    ASK(getsid(child) == child);
    ASK(waitpid(0, 0, WNOHANG));
    ASK(waitid(P_PGID, child, &info, WEXITED | WNOHANG) + info.si_pid);
    kill(child, SIGTERM);
    ASK(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    ASK(sprintf(text, "%d %d %d", info.si_pid == child, info.si_code, info.si_status));
    ASK(waitid(P_ALL, 0, &info, 0));
    ASK(status_of(-child));
    ASK(waitid(P_ALL, 0, &info, WEXITED));
    catch(SIGCHLD);
#ifdef SYS_fork
    child = syscall(SYS_fork);
#else
    child = syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0);
#endif
    if (!child) usleep(1000), _exit(5);
    ASK(status_of(child));
    ASK(value);
    signal(SIGCHLD, SIG_DFL);
}

static void signals_and_timers(void) {
    sigset_t none, two, pending;
    sigemptyset(&none), two = none, sigaddset(&two, SIGUSR1), sigaddset(&two, SIGWINCH);
    catch(SIGUSR1), sigprocmask(SIG_BLOCK, &two, 0);
    struct epoll_event event = { EPOLLIN };
    int inner = epoll_create1(0), outer = epoll_create1(0);
    ASK((raise(SIGUSR1), sigsuspend(&none)));
    ASK((raise(SIGUSR1), ppoll(0, 0, 0, &none)));
    ASK((raise(SIGUSR1), pselect(0, 0, 0, 0, 0, &none)));
    ASK((raise(SIGUSR1), epoll_pwait(inner, &event, 1, -1, &none)));
    ASK(ppoll(0, 0, &soon.it_value, &none));
    ASK(handled * 10 + is_blocked(SIGUSR1));
    ASK((raise(SIGWINCH), sigpending(&pending), sigismember(&pending, SIGWINCH)));
    ASK(sigwaitinfo(&two, 0));
    ASK(sigtimedwait(&two, 0, &soon.it_value));

    timer_t timer;
    struct itimerspec old;
    ASK(timer_create(CLOCK_MONOTONIC, &(struct sigevent){ { 7 }, SIGUSR1, SIGEV_SIGNAL }, &timer));
    ASK(timer_settime(timer, 0, &late, 0));
    ASK((timer_gettime(timer, &old), old.it_interval.tv_sec * (old.it_value.tv_sec > 900)));
    ASK((timer_settime(timer, 0, &soon, 0), sigsuspend(&none), value));
    ASK(timer_delete(timer));
    ASK(timer_gettime(timer, &old));
    sem_init(&done, 0, 0);
    timer_create(CLOCK_REALTIME, &(struct sigevent){ { 8 }, 0, SIGEV_THREAD, .sigev_notify_function = notify }, &timer);
    ASK((timer_settime(timer, 0, &soon, 0), sem_wait(&done), value));
    ASK(setitimer(ITIMER_PROF, &(struct itimerval){ 0 }, 0));

    int file = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK);
    ASK(read(file, text, 8));
    ASK(write(file, "12345678", 8));
    ASK(timerfd_settime(file, 0, &(struct itimerspec){ .it_value.tv_nsec = -1 }, 0));
    ASK(timerfd_gettime(inner, &old));
    ASK(epoll_ctl(inner, EPOLL_CTL_ADD, file, &event));
    ASK(epoll_ctl(outer, EPOLL_CTL_ADD, inner, &(struct epoll_event){ EPOLLIN | EPOLLET }));
    ASK(epoll_ctl(inner, EPOLL_CTL_ADD, outer, &event));
    for (int round = 0; round < 2; round++) {
        ASK((timerfd_settime(file, 0, &soon, 0), epoll_wait(outer, &event, 1, -1)));
        ASK(epoll_wait(outer, &event, 1, 0));
    }
    long count;
    timerfd_settime(file, TFD_TIMER_ABSTIME, &(struct itimerspec){ { 1000 }, { time(0) - 2500 } }, 0);
    ASK((epoll_wait(inner, &event, 1, -1), read(file, &count, 8), count));
    ASK((timerfd_gettime(file, &old), old.it_interval.tv_sec));
}

static void *replace_process(void *unused) {
    dup2(1, 50), dup3(1, 51, O_CLOEXEC), dup2(1, 52), signal(SIGUSR2, SIG_IGN), alarm(1000);
    if (syscall(436, 52, 52, 4)) close(52); /* close_range with CLOSE_RANGE_CLOEXEC, since Linux 5.11 */
    sprintf(text, "%d", getpid());
    execle("/proc/self/exe", "other name", text, "\xff", NULL, (char *[]){ "ONLY=this", 0 });
    exit(1);
}

int main(int count, char **words) {
    setlinebuf(stdout);
    if (count == 2) {
        if (chdir(words[1])) return 1;
        programs(), children(), signals_and_timers();
        pthread_create(&(pthread_t){ 0 }, 0, replace_process, 0);
        for (;;) pause();
    }
    ASK(sprintf(text, "%s %d %s %d", words[0], words[2][0], getenv("ONLY"), !getenv("PATH")));
    ASK(getpid() == atoi(words[1]) && syscall(SYS_gettid) == getpid());
    for (int descriptor = 50; descriptor < 53; descriptor++) ASK(fcntl(descriptor, F_GETFD));
    ASK(signal(SIGUSR1, SIG_DFL) == SIG_DFL && signal(SIGUSR2, SIG_DFL) == SIG_IGN && is_blocked(SIGUSR1));
    ASK(alarm(0) > 900);
    ASK(system("cat output"));
    puts("end");
}
