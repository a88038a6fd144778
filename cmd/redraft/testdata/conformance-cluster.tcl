# conformance-cluster.tcl SUITE FILE SERVER NODES OUT runs one file of the tests of Redis Cluster. conformance-cluster.sh calls it, and
# kills the processes that are left. It loads Redis' own procedures from SUITE, and replaces those that start a server, form a cluster, run a
# test and wait. It appends a line for each test to OUT/results. The exit status is 1 if the file has failed outside a test.

namespace eval starter {
    lassign $::argv suite file server nodes out
    proc setting {name default} { expr {[info exists ::env($name)] && $::env($name) ne "" ? $::env($name) : $default} }
    variable options [setting OPTIONS {}] port [setting PORT 21000] wait [setting WAIT 50]
    variable isRedis [expr {[setting SERVER redraft] eq "redis"}]
    variable results [open $out/results a]
    fconfigure $results -buffering line
}

proc starter::report {verdict text} {
    puts $::starter::results [format "%-4s %s" $verdict [string range [regsub -all {\s+} $text " "] 0 399]]
}

# launch starts a server in the background, and returns its pid.
proc starter::launch {name args} {
    exec $::starter::server {*}$args {*}$::starter::options >>& $::starter::out/$name.log &
}

# await evaluates an expression until it is true, and returns whether it was within that many seconds.
proc starter::await {seconds pause condition} {
    set deadline [expr {[clock milliseconds] + 1000 * $seconds}]
    while {![uplevel 1 [list expr $condition]]} {
        if {[clock milliseconds] > $deadline} { return 0 }
        after $pause
    }
    return 1
}

# limit keeps a global variable from being set to more than a number.
proc starter::limit {name most} {
    trace add variable ::$name write [list apply {{name most args} { set ::$name [expr {min([set ::$name], $most)}] }} $name $most]
}

# loadProcs defines the procedures of a file, and runs nothing else of it.
proc starter::loadProcs {path} {
    set in [open $path]
    set command ""
    while {[gets $in line] >= 0} {
        append command $line\n
        if {![info complete $command]} continue
        if {[string match "proc *" $command]} { uplevel #0 $command }
        set command ""
    }
    close $in
}

# awaitReply raises an error if a connection stays silent. Redis' client would wait for ever.
proc starter::awaitReply {fd} {
    if {[chan pending input $fd] > 0} return
    set seconds [expr {$::starter::wait + 60}]
    set timer [after [expr {1000 * $seconds}] {set ::starter::readable 0}]
    fileevent $fd readable {set ::starter::readable 1}
    vwait ::starter::readable
    fileevent $fd readable {}
    after cancel $timer
    if {!$::starter::readable} { error "no reply within $seconds s" }
}

# replaceCommon replaces the procedures that both kinds of files use.
proc starter::replaceCommon {} {
    rename ::redis::redis_read_reply ::redis::read_reply_now
    proc ::redis::redis_read_reply {id fd} {
        ::starter::awaitReply $fd
        read_reply_now $id $fd
    }

    # A test that fails ends only itself.
    proc ::test {name code {expected *} {tags {}}} {
        set began [clock milliseconds]
        set failed [expr {[catch {uplevel 1 $code} result] == 1}]
        set took "([expr {[clock milliseconds] - $began}] ms)"
        if {$failed} {
            puts "\n$name: $::errorInfo"
            starter::report FAIL "$name $took: [regsub {^assertion:} [regsub {\(context: .*} $result {}] {}]"
        } elseif {$result ne $expected && ![string match $expected $result]} {
            starter::report FAIL "$name $took: expected '$expected', got '$result'"
        } else {
            starter::report ok "$name $took"
        }
    }

    proc ::wait_for_condition {tries pause condition _else otherwise} {
        set seconds [expr {$tries * $pause > 60000 ? $tries * $pause / 1000 : $::starter::wait}]
        if {![uplevel 1 [list starter::await $seconds $pause $condition]]} { uplevel 1 $otherwise }
    }

    proc ::server_is_up {host port args} {
        starter::await 60 50 {![catch {ping_server $host $port} answered] && $answered}
    }
}

# prepareInstances is for the files of tests/cluster, which find their servers running.
proc starter::prepareInstances {} {
    cd $::starter::suite/tests/cluster
    uplevel #0 {
        source cluster.tcl
        source ../instances.tcl
        source ../../support/cluster.tcl
    }
    replaceCommon
    proc ::exec_instance {type name config} {
        if {$::starter::isRedis || $name eq "redis_0"} { return [starter::launch $name $config] }
        starter::launch $name $config --join 127.0.0.1:[get_instance_attrib redis 0 port]
    }

    # redraft refuses to switch its log off. The tests try that just before they stop a node, so they would never stop one.
    rename ::R ::R_unfiltered
    proc ::R {id args} {
        if {!$::starter::isRedis && $args in {"config set appendonly no" "config set appendfsync no"}} { return OK }
        R_unfiltered $id {*}$args
    }

    # form_cluster takes the place of Redis' init-tests.tcl, which resets the nodes of the last file. Here they are new, and those
    # of redraft join as they start. The files of tests/unit use CLUSTER MEET.
    proc ::form_cluster {} {
        set count $::starter::nodes
        spawn_instance redis $::starter::port $count [list "cluster-enabled yes" "enable-debug-command yes" {logfile ""} \
            {*}[expr {$::starter::isRedis ? {"appendonly yes" "cluster-node-timeout 3000"} : {}}]]
        for {set id 1} {$::starter::isRedis && $id < $count} {incr id} {
            R [expr {$id - 1}] cluster meet 127.0.0.1 [get_instance_attrib redis $id port]
        }
        foreach_redis_id id {
            if {![starter::await 300 200 {![catch {R $id dbsize}] && [llength [get_cluster_nodes $id]] == $count}]} {
                error "node $id does not know all others"
            }
        }
    }
}

# prepareUnit is for the files of tests/unit, which start their servers themselves.
proc starter::prepareUnit {} {
    cd $::starter::suite
    foreach name {redis util server test cluster_helper} { uplevel #0 [list source tests/support/$name.tcl] }
    loadProcs tests/test_helper.tcl
    replaceCommon
    foreach {name value} [list tls 0 singledb 1 verbose 0 valgrind 0 servers {} baseport $::starter::port portcount 100] {
        set ::$name $value
    }
    proc ::tags {tags code} { uplevel 1 $code }

    proc ::start_server {options code} {
        set port [find_available_port $::baseport $::portcount]
        set dir [pwd]/node[incr ::starter::started]
        file mkdir $dir
        set words [list --port $port --dir $dir --enable-debug-command yes]
        foreach {name value} [dict get $options overrides] {
            if {!$::starter::isRedis} {
                if {$name eq "cluster-node-timeout"} continue ;# the tests ask for as little as 1 ms
                if {$name eq "cluster-port"} { set name raft-port }
            }
            lappend words --$name $value
        }
        set pid [starter::launch [file tail $dir] {*}$words]
        if {![server_is_up 127.0.0.1 $port]} { error "the server at port $port does not answer" }
        lappend ::servers [dict create host 127.0.0.1 port $port pid $pid config {} client [redis 127.0.0.1 $port]]
        try {
            uplevel 1 $code
        } finally {
            set ::servers [lrange $::servers 0 end-1]
            catch {exec kill -9 $pid}
        }
    }
}

if {[string match */tests/cluster/tests/* $starter::file]} starter::prepareInstances else starter::prepareUnit
foreach {variable most} [starter::setting AT_MOST {}] { starter::limit $variable $most }
if {[catch {source $starter::file} problem]} {
    puts $::errorInfo
    starter::report END "outside a test: $problem"
    exit 1
}
