//! Queries leave no trace in the heap of a server.

use rcsim_process_api::Query;

use super::host::{MS, launch};
use super::programs::{compile, start_with};

#[test]
fn a_query_changes_no_later_block_and_may_leave_one_for_the_server_to_free() {
    let definitions = r#"
        size_t malloc_usable_size(void *);
        char *cache;
        char *clusterGenNodesDescription(void) {
            char *first = calloc(1, 2000), *text = strcpy(malloc(6), "table");
            if (!cache) cache = strcpy(malloc(99), "kept");
            free(first);
            return realloc(text, 3000);
        }
        void sdsfree(char *text) { free(text); }"#;
    let body = r#"
        struct epoll_event event;
        epoll_wait(epoll_create1(0), &event, 1, 1000);
        if (cache && strcmp(cache, "kept") != 0) abort();
        free(cache);
        char *first = malloc(1990);
        for (int size = 1; size < 4000; size *= 2) {
            char *block = malloc(size);
            printf("%ld %ld\n", block - first, malloc_usable_size(block));
        }"#;
    let program = compile(definitions, body, &["-rdynamic"]);
    let [unasked, asked] = [0, 2].map(|queries| {
        let mut hosts = start_with(&program.0, launch(0, ""));
        hosts.run_for(0).unwrap();
        for query in [Query::NodeTable, Query::NodeFlags].into_iter().take(queries) {
            let expected = (query == Query::NodeTable).then(|| b"table".to_vec());
            assert_eq!(hosts.all[0].process.query(query), expected);
        }
        hosts.run_for(1000 * MS).unwrap();
        hosts.all.remove(0).log
    });
    assert_eq!(unasked.lines().count(), 12);
    assert_eq!(asked, unasked);
}
