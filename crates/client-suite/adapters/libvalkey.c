// Adapter for the blocking cluster API of libvalkey. That API routes neither transactions nor reads from replicas, and
// has no pub/sub.
//
// Install: libvalkey and cJSON, then: cc libvalkey.c -o libvalkey-adapter -lvalkey -lcjson
// Run:     rcsim test-client -- ./libvalkey-adapter

#define _POSIX_C_SOURCE 200809L
#include <cjson/cJSON.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <valkey/cluster.h>

enum { MAX_ARGS = 8 };
static valkeyClusterContext *client;

static const cJSON *field(const cJSON *object, const char *name) { return cJSON_GetObjectItem(object, name); }
static const char *text(const cJSON *object, const char *name) { return cJSON_GetStringValue(field(object, name)); }

static cJSON *failure(const char *message) {
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "error", message);
    return object;
}

static cJSON *convert(const valkeyReply *reply) {
    if (reply->type == VALKEY_REPLY_ERROR) return failure(reply->str);
    if (reply->type == VALKEY_REPLY_NIL) return cJSON_CreateNull();
    if (reply->type == VALKEY_REPLY_INTEGER) return cJSON_CreateNumber((double)reply->integer);
    if (reply->type != VALKEY_REPLY_ARRAY) return cJSON_CreateString(reply->str);
    cJSON *list = cJSON_CreateArray();
    for (size_t i = 0; i < reply->elements; i++) cJSON_AddItemToArray(list, convert(reply->element[i]));
    return list;
}

// Frees the reply. Without a reply, the error is in the client, unless a refresh of the slot map has cleared it.
static cJSON *take(valkeyReply *reply) {
    cJSON *result = reply ? convert(reply) : failure(client->err ? client->errstr : "no reply, and no error");
    freeReplyObject(reply);
    return result;
}

static int unpack(const cJSON *args, const char *words[MAX_ARGS], size_t lengths[MAX_ARGS]) {
    int count = 0;
    for (const cJSON *arg = args->child; arg && count < MAX_ARGS; arg = arg->next, count++) {
        words[count] = arg->valuestring;
        lengths[count] = strlen(arg->valuestring);
    }
    return count;
}

static cJSON *create_client(const cJSON *request) {
    char seeds[4096] = "";
    for (const cJSON *seed = field(request, "seeds")->child; seed; seed = seed->next) {
        size_t used = strlen(seeds);
        snprintf(seeds + used, sizeof seeds - used, "%s%s:%d", used ? "," : "", text(seed, "host"),
                 field(seed, "port")->valueint);
    }
    int ms = field(request, "timeout_ms")->valueint;
    struct timeval timeout = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    valkeyClusterOptions options = {.initial_nodes = seeds, .connect_timeout = &timeout, .command_timeout = &timeout};
    valkeyClusterFree(client);
    client = valkeyClusterConnectWithOptions(&options);
    return !client ? failure("out of memory") : client->err ? failure(client->errstr) : cJSON_CreateNull();
}

static cJSON *pipeline(const cJSON *commands) {
    const char *words[MAX_ARGS];
    size_t lengths[MAX_ARGS];
    int queued = 0;
    for (const cJSON *args = commands->child; args; args = args->next, queued++) {
        int count = unpack(args, words, lengths);
        if (valkeyClusterAppendCommandArgv(client, count, words, lengths) != VALKEY_OK) break;
    }
    cJSON *refusal = take(NULL); // for the commands that were not queued; reading a reply clears this error
    cJSON *replies = cJSON_CreateArray();
    bool broken = false;
    for (int i = 0; i < cJSON_GetArraySize(commands); i++) {
        void *reply = NULL;
        if (i < queued && !broken) broken = valkeyClusterGetReply(client, &reply) != VALKEY_OK;
        cJSON_AddItemToArray(replies, i < queued ? take(reply) : cJSON_Duplicate(refusal, true));
    }
    cJSON_Delete(refusal);
    valkeyClusterReset(client);
    return replies;
}

// Returns the result, or an object with the error.
static cJSON *perform(const cJSON *request) {
    const char *op = text(request, "op"), *key = text(request, "key");
    if (!strcmp(op, "connect")) return create_client(request);
    if (!strcmp(op, "pipeline")) return pipeline(field(request, "commands"));
    if (!strcmp(op, "script"))
        return take(valkeyClusterCommand(client, "EVAL %s 1 %s %s", text(request, "script"), key, text(request, "arg")));
    if (!strcmp(op, "blpop"))
        return take(valkeyClusterCommand(client, "BLPOP %s %g", key, field(request, "seconds")->valuedouble));
    if (!strcmp(op, "command")) {
        const char *words[MAX_ARGS];
        size_t lengths[MAX_ARGS];
        int count = unpack(field(request, "args"), words, lengths);
        return take(valkeyClusterCommandArgv(client, count, words, lengths));
    }
    valkeyClusterFree(client);
    client = NULL;
    return cJSON_CreateNull();
}

int main(void) {
    signal(SIGPIPE, SIG_IGN); // the library leaves this to the application
    setvbuf(stdout, NULL, _IOLBF, 0);
    printf("{\"client\": \"libvalkey\", \"version\": \"%d.%d.%d\", \"concurrent\": false, "
           "\"workloads\": [\"commands\", \"pipelines\", \"scripts\", \"blocking-reads\"]}\n",
           LIBVALKEY_VERSION_MAJOR, LIBVALKEY_VERSION_MINOR, LIBVALKEY_VERSION_PATCH);
    char *line = NULL;
    for (size_t size = 0; getline(&line, &size, stdin) > 0;) {
        cJSON *request = cJSON_Parse(line), *result = perform(request), *answer = result;
        if (!cJSON_IsObject(result)) cJSON_AddItemToObject(answer = cJSON_CreateObject(), "result", result);
        cJSON_AddNumberToObject(answer, "id", field(request, "id")->valuedouble);
        char *printed = cJSON_PrintUnformatted(answer);
        puts(printed);
        cJSON_free(printed);
        cJSON_Delete(answer);
        cJSON_Delete(request);
    }
    free(line);
}
