/* Replaces its snapshot, and prints it after a restart. SYNCS_FILE and SYNCS_FOLDER switch the two fsyncs on. */
#include "server.h"

static void save(const char *text, int syncs_file, int syncs_folder) {
    int file = open("temp.rdb", O_WRONLY | O_CREAT | O_TRUNC, 0644);
    write(file, text, strlen(text));
    if (syncs_file) fsync(file);
    rename("temp.rdb", "dump.rdb");
    if (syncs_folder) fsync(open(".", O_RDONLY));
}

static void run(int is_simulated) {
    char text[9] = "";
    int file = open("dump.rdb", O_RDONLY);
    if (file >= 0) {
        read(file, text, sizeof text - 1);
        printf("loaded [%s]\n", text);
    } else {
        save("old", 1, 1);
        save("new", SYNCS_FILE, SYNCS_FOLDER);
    }
}
