
# redis-suite.sh appends this to its copy of the suite's support code. A port decides whether a node is simulated, so the
# servers get those that REDIS_SUITE_PORTS lists.
set ::rcsim_ports [split $::env(REDIS_SUITE_PORTS)]

proc find_available_port {args} {
    set ::rcsim_ports [lassign $::rcsim_ports port]
    if {$port eq {}} {
        error "no port is left: a server did not start"
    }
    return $port
}
