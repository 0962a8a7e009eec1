/* Lets a test program stand in for a server binary. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void run(int is_simulated);

/* rcsim starts a server with its settings as arguments; a native run has none. */
int main(int count, char **arguments) {
    setlinebuf(stdout);
    if (count == 2 && strcmp(arguments[1], "--version") == 0) {
        puts("Redis server v=7.0.15");
        return 0;
    }
    run(count > 1);
    while (count > 1) pause();
}
