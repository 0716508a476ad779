"""Tests that the definition of an index reaches every shard, and follows the data through each
change of the cluster."""
import pathlib
import re
import signal

import eirtest
import pinned
import planner
import proxies
import sites
import slot_moves
import voters
from eirtest import ReplyError, wait_replicated, wait_until
from formats.sharded_indexes import (ALTER, CREATE, FOUND, KEYS, ask, check, define, fill,
                                     own_names, wait_names, writes)
from resp_client import key_slot

SHOP = [b"shop"]


def key_count(cluster):
    return sum(node.call("DBSIZE") for node in cluster.primaries())


def own_documents(node, name="shop", db=0):
    reply = ask(node, "FT.INFO", name, "LOCAL", db=db)
    words = [word.encode() if isinstance(word, str) else word for word in reply]
    return int(words[words.index(b"num_docs") + 1])


def keys_elsewhere(node):
    slots = eirtest.owned_slots(node.client())
    return [key for key in FOUND if key_slot(key) not in slots]


class Case(planner.PlannerCase):
    def classic(self, shards=3, replicas=0, **options):
        return self.start_cluster(shards=shards, replicas=replicas, form="commands",
                                  repl_diskless_sync_delay=0, **options)

    def with_index(self, cluster):
        define(cluster.nodes[0])
        fill(cluster)
        return cluster

    def meet(self, cluster):
        """Adds a primary without slots to a cluster in classic mode."""
        node = self.start_server(name="node-%d" % len(cluster.nodes), **cluster.options)
        node.call("CLUSTER", "MEET", "127.0.0.1", cluster.nodes[0].port)
        cluster.nodes.append(node)
        cluster.wait_ok()
        return node


class Commands(Case):
    def test_each_reaches_every_shard_from_any_node(self):
        cluster = self.classic(2, 1)
        replica, spare = cluster.nodes[-1], self.meet(cluster)
        members = cluster.nodes[:-1]
        fill(cluster)
        define(replica)
        wait_names(members, SHOP)
        check([spare])
        self.assertEqual((spare.call("FT._LIST"), own_names(spare)), (SHOP, []))
        for words, error in ((CREATE, "Index already exists"),
                             (("FT.CREATE", "store", *CREATE[2:]), "Index already exists"),
                             (("FT.CREATE", "bad", "SCHEMA", "a", "NOTHING"), "NOTHING|type"),
                             (("FT.ALIASADD", "store", "shop"), "Alias already exists"),
                             (("FT.ALIASADD", "other", "store"), "name is an alias itself"),
                             (("FT.ALIASDEL", "shop"), "Alias does not exist"),
                             (("FT.ALTER", "none", *ALTER[2:]), "Unknown index name"),
                             (("FT.DROPINDEX", "none", "DD"), "Unknown index name")):
            self.assertRegex(str(ask(spare, *words)), error)
        self.assertIn("cannot change it", str(ask(
            cluster.primary_of(key_slot("shop")), "EVAL", "return redis.call('FT.DROP', 'shop')",
            0)))
        for words in (("FT._INDEXES", "ALL"),
                      ("FT._CHANGE", "SET", "shop", "", "", "FT.DROP", "shop")):
            self.assertIsInstance(ask(members[0], *words), ReplyError)

        self.assertEqual(spare.call("FT.CREATE", "next", "PREFIX", 1, "none:", "SCHEMA", "color",
                                    "TAG", "price", "NUMERIC"), "OK")
        self.assertEqual(spare.call("FT.ALIASUPDATE", "store", "next"), "OK")
        check(members[:1], [])
        self.assertEqual(spare.call("FT.ALIASDEL", "store"), "OK")
        self.assertEqual(spare.call("FT.ALIASADD", "store", "shop"), "OK")
        self.assertEqual(spare.call("FT.DROPINDEX", "next"), "OK")
        self.assertEqual(key_count(cluster), len(KEYS))
        self.assertEqual(spare.call("FT.DROPINDEX", "store", "DD"), "OK")
        self.assertEqual(key_count(cluster), 0)
        wait_names(members, [])

    def test_repeating_one_completes_it(self):
        cluster = self.classic()
        fill(cluster)
        owner = cluster.primary_of(key_slot("shop"))
        strict, third = (node for node in cluster.nodes if node is not owner)

        def cut_short(*words):
            strict.call("CONFIG", "SET", "min-replicas-to-write", 1)
            self.assertRegex(str(ask(third, *words)), "^NOREPLICAS .* may have run")
            strict.call("CONFIG", "SET", "min-replicas-to-write", 0)

        cut_short(*CREATE)
        self.assertEqual([own_names(node) for node in (owner, strict)], [SHOP, []])
        self.assertEqual(owner.call("FT._LIST"), [])
        self.assertIsInstance(ask(owner, "FT.SEARCH", "shop", "*"), ReplyError)
        self.assertEqual(owner.call(*CREATE), "OK")
        self.assertEqual(str(ask(owner, *CREATE)), "Index already exists")
        cut_short(*ALTER)
        self.assertIn("Duplicate", str(ask(third, *ALTER)))
        cut_short("FT.ALIASADD", "store", "shop")
        self.assertEqual(third.call("FT.ALIASADD", "store", "shop"), "OK")
        check(cluster.nodes)

        cut_short("FT.DROPINDEX", "store")
        self.assertEqual([own_names(node) for node in (owner, strict)], [[], SHOP])
        # The index does not exist any more, so what is left of it must not cost any keys.
        self.assertEqual(third.call("FT.DROPINDEX", "store", "DD"), "OK")
        self.assertEqual((own_names(strict), key_count(cluster)), ([], len(KEYS)))

    def test_a_user_without_rights_on_one_shard_changes_none(self):
        cluster = self.classic(2)
        fill(cluster)
        owner = cluster.primary_of(key_slot("shop"))
        [strict] = (node for node in cluster.nodes if node is not owner)
        owner.call("ACL", "SETUSER", "app", "on", "nopass", "+@all", "~item:*")

        def refuse(*words):
            for rules in ("~item:*", "-" + words[0]), ("~other:*",):
                strict.call("ACL", "SETUSER", "app", "reset", "on", "nopass", "+@all", *rules)
                with owner.client(user="app", password="any") as client:
                    self.assertRegex(str(client.ask(*words)), "^NOPERM [^(]*$")

        refuse(*CREATE)
        self.assertEqual(own_names(owner), [])
        define(owner)
        refuse("FT.ALIASDEL", "store")
        refuse("FT.DROPINDEX", "store", "DD")
        strict.call("ACL", "SETUSER", "app", "~item:*", "-del")
        with owner.client(user="app", password="any") as client:
            self.assertRegex(str(client.ask("FT.DROPINDEX", "store", "DD")), "^NOPERM [^(]*$")
        check(cluster.nodes)

        strict.call("CONFIG", "SET", "min-replicas-to-write", 1)
        self.assertRegex(str(ask(owner, "FT.DROPINDEX", "shop", "DD")),
                         "^NOREPLICAS .* may have run")

    def test_races_leave_all_shards_alike(self):
        cluster = self.classic()
        commands = (CREATE, ("FT.DROPINDEX", "shop"), ALTER)
        clients = [node.client() for node in cluster.nodes]
        outcomes = set()
        for round_number in range(60):
            for index, client in enumerate(clients):
                client.send(*commands[(index + round_number) % 3])
            for client in clients:
                self.assertRegex(str(client.read()), "^(OK|Index alr|Unknown index|Duplicate)")
            states = {(bool(own_names(node)), "price" in str(ask(node, "FT.INFO", "shop", "LOCAL")))
                      for node in cluster.nodes}
            self.assertEqual(len(states), 1, states)
            outcomes |= states
        self.assertGreater(len(outcomes), 1)

    @eirtest.long
    def test_a_missing_shard_or_full_owner_changes_nothing(self):
        cluster = self.classic(proxy_timeout=500, cluster_require_full_coverage="no")
        owner = cluster.primary_of(key_slot("shop"))
        owner.call("CONFIG", "SET", "maxmemory", 1)
        self.assertEqual(ask(cluster.nodes[0], *CREATE).code, "OOM")
        owner.call("CONFIG", "SET", "maxmemory", 0)
        next(node for node in cluster.nodes if node is not owner).kill()
        self.assertIsInstance(ask(owner, *CREATE), ReplyError)
        self.assertEqual([own_names(node) for node in cluster.running()], [[], []])


class Flushes(proxies.ProxyCase):
    def test_one_shard_empties_an_index_and_the_proxy_drops_it(self):
        cluster = self.form(2, 2, appendonly="yes", cluster_databases=1, proxy_split_databases=0,
                            cluster_pinned_databases=2)
        define(cluster.nodes[0])
        fill(cluster)
        first = cluster.primary_of(0)
        for words in ("FLUSHDB",), ("FLUSHALL", "ASYNC"), ("EVAL", "redis.call('FLUSHALL')", 0):
            first.call(*words)
            check([first], keys_elsewhere(first))
            fill(cluster)
        wait_replicated(first)
        replica = cluster.replicas_of(first)[0]
        for node in replica, first:
            self.assertEqual(own_names(node), SHOP)
        first.call("DEBUG", "LOADAOF")
        self.assertEqual(own_names(first), SHOP)
        check([first])
        self.assertEqual(proxies.ask_anew(first, "FLUSHALL"), "OK")
        wait_names(cluster.nodes, [])


class Restarts(Case):
    def test_a_primary_that_starts_empty_fetches_them(self):
        cluster = self.with_index(self.classic(save="", password="sesame"))
        owner = cluster.primary_of(key_slot("shop"))
        found = keys_elsewhere(owner)
        owner.kill()
        owner.start()
        wait_names([owner], SHOP)
        cluster.wait_ok()
        check(cluster.nodes, found)

    @eirtest.long
    def test_a_fetch_waits_for_a_missing_shard_and_ends_with_its_node(self):
        cluster = self.with_index(self.classic(save="", proxy_timeout=500))
        first, second, third = cluster.nodes
        first.kill()
        second.kill()
        first.start()
        pinned.wait_log(first, "Cannot fetch the definitions")
        self.assertEqual(first.stop(), 0)
        first.start()
        second.start()
        wait_names(cluster.nodes, SHOP)
        cluster.wait_ok()
        slots = eirtest.owned_slots(third.client())
        check(cluster.nodes, [key for key in FOUND if key_slot(key) in slots])

    @eirtest.long
    def test_no_index_counts_as_missing_between_two_fetches(self):
        cluster = self.with_index(self.classic(save=""))
        first, second, _ = cluster.nodes
        first.options["proxy-timeout"] = 200
        first.kill()
        second.kill()
        first.start()
        pinned.wait_log(first, "Cannot fetch the definitions")
        second.start()
        replies = []
        with first.client() as client:
            def is_answered():
                replies.append(client.ask("FT.SEARCH", "shop", "*", "LIMIT", 0, 0))
                return isinstance(replies[-1], list)
            eirtest.wait_until(is_answered, 30)
        self.assertEqual([reply for reply in replies if "no such index" in str(reply)], [])

    @eirtest.long
    def test_older_files_bring_back_no_older_definition(self):
        cluster = self.classic(save="")
        fill(cluster)
        cluster.nodes[0].call(*CREATE)
        cluster.nodes[0].call("FT.CREATE", "gone", *CREATE[2:])
        for node in cluster.nodes:
            node.call("SAVE")
        for words in ALTER, ("FT.ALIASADD", "store", "shop"), ("FT.DROPINDEX", "gone"):
            cluster.nodes[0].call(*words)
        for node in cluster.nodes:
            node.kill()
            node.start()
            wait_names([node], SHOP)
            cluster.wait_ok()
        check(cluster.nodes)

    @eirtest.long
    def test_all_nodes_restart_from_their_aofs(self):
        cluster = self.with_index(self.form(2, 2, appendonly="yes"))
        for node in cluster.nodes:
            node.stop()
        for node in cluster.nodes:
            node.start(wait=False)
        cluster.wait_ok()
        wait_names(cluster.nodes, SHOP)
        check(cluster.nodes)

    @eirtest.long
    def test_a_failover_that_loses_a_change_heals(self):
        cluster = self.classic(replicas=1)
        fill(cluster)
        cluster.nodes[0].call("FT.CREATE", "gone", *CREATE[2:])
        owner = cluster.primary_of(key_slot("shop"))
        successor = cluster.replicas_of(owner)[0]
        wait_replicated(owner)
        successor.signal(signal.SIGSTOP)
        owner.call("CLIENT", "KILL", "TYPE", "replica")
        define(owner)
        owner.call("FT.DROPINDEX", "gone")
        owner.kill()
        successor.signal(signal.SIGCONT)
        wait_until(lambda: ask(successor, "CLUSTER", "FAILOVER", "TAKEOVER") == "OK"
                   or successor in cluster.primaries())
        wait_names([successor], SHOP)
        self.assertIn("2 search index definitions, to agree", successor.log())
        cluster.wait_ok()
        check(cluster.running())


class PowerCuts(proxies.ProxyCase):
    """All nodes start from snapshots, of which only one has the last changes."""

    def start(self, shards):
        cluster = self.start_cluster(shards=shards, replicas=0, form="commands", save="",
                                     rdbcompression="no")
        # A node that is killed at once may not have stored its peers yet.
        for node in cluster.nodes:
            node.call("CLUSTER", "SAVECONFIG")
        return cluster

    def cut(self, cluster, newest):
        newest.call("SAVE")
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start(wait=False)
        cluster.wait_ok()

    def save(self, cluster):
        for node in cluster.nodes:
            node.call("SAVE")

    def check_changes_survive(self, cluster, newest):
        entry = cluster.nodes[0]
        fill(cluster)
        for name in "shop", "gone":
            entry.call("FT.CREATE", name, "PREFIX", 1, "other:", *CREATE[5:])
        entry.call("FT.ALIASADD", "store", "gone")
        entry.call("FT.ALIASADD", "former", "shop")
        self.save(cluster)
        for name in "shop", "gone":
            entry.call("FT.DROPINDEX", name)
        define(entry)
        self.cut(cluster, newest)
        wait_names(cluster.nodes, SHOP)
        check(cluster.nodes)
        self.assertIsInstance(ask(entry, "FT.INFO", "former"), ReplyError)
        stale = next(node for node in cluster.nodes if node is not newest)
        self.assertIn('to agree with other shards. The first is "gone"', stale.log())

    def test_the_newest_definitions_win(self):
        cluster = self.start(2)
        owner = cluster.primary_of(key_slot("shop"))
        self.check_changes_survive(cluster, next(n for n in cluster.nodes if n is not owner))

    @eirtest.long
    def test_they_win_on_any_shard_and_so_does_the_drop_of_the_last_index(self):
        cluster = self.start(3)
        for newest in cluster.nodes:
            self.check_changes_survive(cluster, newest)
            self.save(cluster)
            newest.call("FT.DROPINDEX", "shop")
            self.cut(cluster, newest)
            wait_names(cluster.nodes, [])

    @eirtest.long
    def test_a_clock_that_was_ahead_does_not_make_older_definitions_win(self):
        cluster = self.start(2)
        first, second = cluster.nodes
        first.call("FT.CREATE", "early", *CREATE[2:])
        first.call("FT.DROPINDEX", "early")
        first.call("SAVE")
        first.kill()
        path = pathlib.Path(first.folder, "dump.rdb")
        data, count = re.subn(rb"4:time,13:\d", b"4:time,13:9", path.read_bytes())
        self.assertEqual(count, 1)
        path.write_bytes(data[:-8] + bytes(8))  # zeros stand for no checksum
        first.start()
        cluster.wait_ok()
        self.check_changes_survive(cluster, second)

    @eirtest.long
    def test_a_flush_of_all_shards_stays(self):
        cluster = self.form(2, 1, save="", cluster_databases=1, proxy_split_databases=0)
        define(cluster.nodes[0])
        self.save(cluster)
        self.assertEqual(proxies.ask_anew(cluster.nodes[0], "FLUSHDB"), "OK")
        self.cut(cluster, cluster.nodes[0])
        wait_names(cluster.nodes, [])


class Migrations(Case):
    def test_an_atomic_one_brings_them_before_the_keys(self):
        cluster = self.classic(1)
        source, target = cluster.nodes[0], self.meet(cluster)
        fill(cluster)
        source.call(*CREATE)
        source.call("FT.CREATE", "gone", *CREATE[2:])
        source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 1)
        slot_moves.begin(source, target, 0, 8000)
        wait_names([target], [b"gone", b"shop"])
        source.call(*ALTER)
        source.call("FT.DROPINDEX", "gone")
        wait_names([target], SHOP)

        # The target would miss a change that is made during the pause, so the change waits.
        source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        slot_moves.wait_state(source, "failover-paused")
        with source.client() as client:
            client.send("FT.ALIASADD", "store", "shop")
            proxies.wait_blocked(source)
            target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 0)
            self.assertEqual(client.read(), "OK")
        slot_moves.wait_state(source, "success")
        check(cluster.nodes)
        self.assertEqual(own_documents(target), target.call("DBSIZE"))
        self.assertNotIn("to agree with other shards", target.log())

    @eirtest.long
    def test_a_cancelled_one_leaves_none_behind(self):
        cluster = self.with_index(self.classic(1))
        source, target = cluster.nodes[0], self.meet(cluster)
        source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        slot_moves.begin(source, target, 0, 8000)
        wait_names([target], SHOP)
        source.call("CLUSTER", "CANCELSLOTMIGRATIONS")
        wait_names([target], [])

    @eirtest.long
    def test_dd_deletes_the_keys_of_slots_that_are_moving(self):
        cluster = self.with_index(self.classic(2))
        source, target = cluster.nodes
        target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 1)
        slot_moves.begin(source, target, 0, 4000)
        slot_moves.wait_state(source, "failover-paused")
        with target.client() as client:
            client.send("FT.DROPINDEX", "shop", "DD")
            wait_until(lambda: target.call("DBSIZE") == 0)
            target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 0)
            self.assertEqual(client.read(), "OK")
        wait_until(lambda: source.call("DBSIZE") == 0)
        self.assertEqual(key_count(cluster), 0)

    def test_a_first_slot_that_moves_key_by_key_has_them_while_it_moves(self):
        cluster = self.classic(1)
        source, target = cluster.nodes[0], self.meet(cluster)
        fill(cluster)
        source.call(*CREATE)
        slot = key_slot(FOUND[0])
        target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        source.call("MIGRATE", "127.0.0.1", target.port, FOUND[0], 0, 5000)
        source.call(*ALTER)
        source.call("FT.ALIASADD", "store", "shop")
        check(cluster.nodes)
        for node in target, source:
            node.call("CLUSTER", "SETSLOT", slot, "NODE", target.id)
        check(cluster.nodes)


class Scaling(Case):
    @eirtest.long
    def test_a_shard_that_comes_back_brings_no_old_index(self):
        cluster = self.with_index(self.form(2, 1))
        entry = cluster.nodes[0]
        entry.call("FT.CREATE", "gone", *CREATE[2:])
        self.join(cluster)
        planner.order(entry, "SCALE", "SHARDS", 3)
        self.expect_shape(cluster, 3, 0)
        check(cluster.nodes)
        planner.order(entry, "SCALE", "SHARDS", 1)
        self.expect_shape(cluster, 1, 0)
        wait_names([node for node in cluster.nodes if node not in cluster.primaries()], [])
        check(cluster.nodes)
        entry.call("FT.DROPINDEX", "gone")
        planner.order(entry, "SCALE", "SHARDS", 3)
        self.expect_shape(cluster, 3, 0)
        check(cluster.nodes)
        self.assertEqual([own_names(node) for node in cluster.nodes], [SHOP] * 3)

    @eirtest.long
    def test_a_drained_node_hands_them_over(self):
        cluster = self.with_index(self.form(3, 1))
        drained = cluster.primary_of(key_slot("shop"))
        [spare] = self.join(cluster)
        planner.order(spare, "DRAIN", drained.id)
        wait_until(lambda: spare in cluster.primaries() and drained not in cluster.primaries(), 30)
        check([spare])
        self.assertEqual(spare.call("FT.DROPINDEX", "shop"), "OK")
        wait_names(cluster.primaries(), [])

    @eirtest.long
    def test_a_failover_and_the_replacement_of_a_node_keep_them(self):
        cluster = self.with_index(self.form(2, 2))
        dead = cluster.primary_of(key_slot("shop"))
        successor = cluster.replicas_of(dead)[0]
        wait_replicated(dead)
        dead.kill()
        check([successor])
        planner.order(successor, "FORGET", self.id_of_failed(successor))
        cluster.nodes.remove(dead)
        [newcomer] = self.join(cluster)
        wait_until(lambda: cluster.replicas_of(successor) == [newcomer], 30)
        wait_replicated(successor)
        voters.promote(cluster, newcomer)
        check(cluster.nodes)

    def id_of_failed(self, node):
        return wait_until(lambda: next((line.split()[0] for line in node.client().text(
            "CLUSTER", "NODES").splitlines() if "fail" in line.split()[2]), None), 20)


class Pinned(Case):
    def test_an_index_lives_and_moves_with_its_database(self):
        cluster = self.classic(2, cluster_pinned_databases=1)
        slot = pinned.SLOTS[1]
        home, other = cluster.primary_of(slot), cluster.primary_of(0)
        define(home, 1)
        pinned.ask(home, 1, *writes())
        self.assertEqual((own_names(other, 1), ask(other, "FT._LIST", db=1)), ([], SHOP))
        self.assertEqual(ask(other, *CREATE, db=1).code, "MOVED")
        slot_moves.move(home, other, slot, slot)
        check([other], db=1)
        wait_names([home], [], 1)
        self.assertEqual(ask(other, "FLUSHDB", db=1), "OK")
        self.assertEqual(own_names(other, 1), [])
        slot_moves.move(other, home, slot, slot)
        self.assertEqual(ask(home, "FT._LIST", db=1), [])


class Standby(sites.TestCase):
    @eirtest.long
    def test_it_follows_a_scale_out_and_changes_them_after_a_switch(self):
        active, standby = self.start_two(shards=2, replicas=0)
        active.nodes[0].call(*CREATE)
        self.standby("follow", standby, active)
        self.wait_streaming(standby)
        fill(active)
        active.nodes[0].call(*ALTER)
        active.nodes[0].call("FT.ALIASADD", "store", "shop")
        self.wait_equal(active, standby)
        check(standby.nodes)
        self.assertEqual(ask(standby.nodes[0], "FT.DROPINDEX", "shop").code, "READONLY")

        for site in active, standby:
            site.nodes.append(self.start_server(**site.options))
            site.wait_ok()
        planner.order(active.nodes[0], "SCALE", "SHARDS", 3)
        wait_until(lambda: len(standby.primaries()) == 3, 60)
        self.wait_equal(active, standby, 40)
        self.wait_streaming(standby, 40)
        self.switch_to(standby)
        check(standby.nodes)
        self.assertEqual(standby.nodes[0].call("FT.DROPINDEX", "store", "DD"), "OK")
        wait_names(standby.nodes + active.nodes, [])


if __name__ == "__main__":
    eirtest.main()
