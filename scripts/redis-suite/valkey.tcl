# Makes the test suite of Valkey use the nodes of `rcsim serve` instead of processes. valkey-suite.py appends this file to a
# copy of the suite's support code; the tests themselves are unchanged.
#
# A node is chosen by its port. Its "process ID" is that port plus an offset above every real process ID, and signals to
# it become RCSIM orders.

namespace eval rcsim {
    variable first_port $::env(RCSIM_FIRST_PORT)
    variable order_port $::env(RCSIM_ORDER_PORT)
    variable pid_offset 10000000
    variable paused [dict create]
    # The scenario decides these, and CONFIG SET cannot. Tests that need another value are left out, and so fail.
    variable fixed {cluster-enabled yes cluster-port 0 tls-cluster no}

    proc send {port args} {
        set client [valkey 127.0.0.1 $port 0 0]
        try {$client {*}$args} finally {$client close}
    }

    proc order {args} {
        variable order_port
        send $order_port RCSIM {*}$args
    }

    proc is_node {pid} {
        variable pid_offset
        expr {[string is integer -strict $pid] && $pid > $pid_offset}
    }

    proc port_of {pid} {
        variable pid_offset
        expr {$pid - $pid_offset}
    }

    proc name_of {pid} {
        variable first_port
        return n[expr {[port_of $pid] - $first_port + 1}]
    }

    # The port of a node is open as long as its process exists, also while it is paused.
    proc is_running {pid} {
        expr {![catch {close [socket 127.0.0.1 [port_of $pid]]}]}
    }

    proc signal {signal pid} {
        variable paused
        if {![is_running $pid]} {
            error "no such process"
        }
        switch -- [string map {SIG {}} $signal] {
            -0 {}
            -TERM {order "{\"stop\": \"[name_of $pid]\", \"grace\": \"10min\"}"}
            -STOP {order pause [name_of $pid]; dict set paused $pid yes}
            -CONT {if {[dict exists $paused $pid]} {order resume [name_of $pid]; dict unset paused $pid}}
            default {order crash [name_of $pid]; dict unset paused $pid}
        }
    }

    proc read_settings {file} {
        set settings [dict create]
        foreach line [split [exec cat $file] \n] {
            if {[regexp {^(\S+) (.*)} $line -> name value]} {
                dict set settings $name [string trim $value "'\""]
            }
        }
        return $settings
    }

    # Starts a node, and returns its process ID. In a new folder it starts with an empty disk.
    proc start {config_file log} {
        variable pid_offset
        set settings [read_settings $config_file]
        set port [dict get $settings port]
        set pid [expr {$port + $pid_offset}]
        set mark [file join [dict get $settings dir] simulated]
        set is_new [expr {![file exists $mark]}]
        order "{\"restart\": \"[name_of $pid]\", \"disk\": \"[expr {$is_new ? "empty" : "kept"}]\"}"
        wait_for_condition 1000 10 {[is_running $pid]} else {fail "[name_of $pid] does not start"}
        if {$is_new} {
            close [open $mark w]
            # Many directives, such as `dir`, mean nothing to a simulated node.
            dict for {name value} $settings {
                catch {send $port CONFIG SET $name $value}
            }
            send $port CONFIG REWRITE
        }
        # The suite waits for these words.
        exec echo "[name_of $pid], PID: $pid\nServer initialized\nReady to accept connections" >> $log
        return $pid
    }

    proc restart {port} {
        variable pid_offset
        set pid [expr {$port + $pid_offset}]
        send $port CONFIG REWRITE
        signal -TERM $pid
        wait_for_condition 1000 10 {![is_running $pid]} else {fail "[name_of $pid] does not stop"}
        order restart [name_of $pid]
    }

    # A simulated node has no log. The test continues, so that it leaves its cluster in order, but does not count as passed.
    proc note_log_use {} {
        puts "\[reads the log\]: $::cur_test"
    }
}

proc spawn_server {executable config_file stdout stderr args} {
    exec touch $stderr
    rcsim::start $config_file $stdout
}

rename start_server rcsim::real_start_server
proc start_server {options code} {
    foreach {option overrides} $options {
        foreach {name value} [expr {$option eq "overrides" ? $overrides : ""}] {
            if {[dict exists $rcsim::fixed $name] && [dict get $rcsim::fixed $name] ne $value} {
                return [puts "left out: a simulated node cannot be started with $name $value"]
            }
        }
    }
    uplevel 1 [list ::rcsim::real_start_server $options $code]
}

# A test that fails in the middle of a slot migration would make all later tests of its file fail.
rename test rcsim::real_test
proc test {args} {
    set failed_before $::num_failed
    uplevel 1 [list ::rcsim::real_test {*}$args]
    if {$::num_failed == $failed_before} {
        return
    }
    foreach pid [dict keys $rcsim::paused] {
        catch {rcsim::signal -CONT $pid}
    }
    foreach command {{CLUSTER CANCELSLOTMIGRATIONS} {DEBUG SLOTMIGRATION PREVENT-PAUSE 0}} {
        foreach server $::servers {
            catch {rcsim::send [dict get $server port] {*}$command}
        }
    }
}

# A process cannot start itself anew, so DEBUG RESTART becomes two orders.
rename ::valkey::__dispatch__ ::rcsim::real_dispatch
proc ::valkey::__dispatch__ {id method args} {
    if {![string equal -nocase "$method [lindex $args 0]" "debug restart"]} {
        return [::rcsim::real_dispatch $id $method {*}$args]
    }
    rcsim::restart [lindex $::valkey::addr($id) 1]
    catch {::rcsim::real_dispatch $id ping}
    error "I/O error reading reply"
}

rename exec rcsim::real_exec
proc exec {args} {
    if {[lindex $args 0] eq "kill" && [rcsim::is_node [lindex $args end]]} {
        return [rcsim::signal [expr {[llength $args] == 2 ? "-TERM" : [lindex $args 1]}] [lindex $args end]]
    }
    rcsim::real_exec {*}$args
}

rename process_is_alive rcsim::real_process_is_alive
proc process_is_alive {pid} {
    expr {[rcsim::is_node $pid] ? [rcsim::is_running $pid] : [rcsim::real_process_is_alive $pid]}
}

proc process_is_paused {pid} {
    dict exists $rcsim::paused $pid
}

proc pause_process {pid} {
    rcsim::signal -STOP $pid
}

rename status rcsim::real_status
proc status {client field} {
    if {$field eq "process_id"} {
        return [expr {[rcsim::real_status $client tcp_port] + $rcsim::pid_offset}]
    }
    rcsim::real_status $client $field
}

proc verify_log_message {args} {rcsim::note_log_use}
proc verify_no_log_message {args} {rcsim::note_log_use}
proc count_log_message {args} {rcsim::note_log_use; return 0}
proc wait_for_log_messages {server patterns from_line tries delay} {
    rcsim::note_log_use
    after [expr {min($tries * $delay, 5000)}]
    list {} $from_line
}
