"""The one test for "the cluster has settled": all nodes agree, all replicas are in sync, the voters
are chosen, and nothing is planned.

It holds for Valkey, Redis and earlier releases too: a field that a node lacks asks nothing of it.
A node is anything with a `name` and a `client()`.
"""
import collections

from resp_client import SLOT_COUNT, ReplyError
from waiting import NotYet, wait_until

VOTERS_MAX = 7
MIGRATION_ENDS = (b"success", b"failed", b"cancelled")

# A line of CLUSTER NODES, without the fields on which nodes may disagree permanently.
Member = collections.namedtuple("Member", "flags primary epoch link slots")


class Report:
    """What one node says of itself and of the cluster."""

    def __init__(self, node):
        self.node, self.name = node, node.name
        with node.client() as client:
            self.info = client.cluster_info()
            # Check cluster_state first, since most polls of an unsettled cluster fail on it.
            self.expect("cluster_state", "ok")
            self.replication = client.info("replication")
            lines = client.text("CLUSTER", "NODES").splitlines()
            self.migrations = client.ask("CLUSTER", "GETSLOTMIGRATIONS")
        self.members = {}
        for line in lines:
            name, _, flags, primary, _, _, epoch, link, *slots = line.split()
            # Drops the entries for migrating and importing slots, which each node shows only for
            # itself.
            slots = [word for word in slots if word[0] != "["]
            if "myself" in flags:
                self.id = name
            self.members[name] = Member(set(flags.split(",")) - {"myself"}, primary,
                                        int(epoch) if slots else 0, link, slots)
        self.me = self.members[self.id]
        self.is_witness = getattr(node, "options", {}).get("cluster-voter-only") == "yes"

    def expect(self, field, *values):
        if field in self.info and self.info[field] not in map(str, values):
            raise NotYet("%s says %s:%s" % (self.name, field, self.info[field]))


def check_same(reports, field, default=None):
    values = {report.name: report.info.get(field, default) for report in reports}
    if len(set(values.values())) > 1:
        raise NotYet("the nodes differ on %s: %s" % (field, values))


def check_agreement(reports):
    """Checks that the nodes' reports agree about the members. A member without a report must be
    known to have failed."""
    names = {report.id: report.name for report in reports}
    for report in reports:
        report.expect("cluster_slots_ok", SLOT_COUNT)
        report.expect("eir_serves", 1)
        for name in names.keys() | report.members.keys() | reports[0].members.keys():
            member, first = report.members.get(name), reports[0].members.get(name)
            if member is None or first is None:
                is_right = False
            elif name in names:
                is_right = (member == first and member.link == "connected"
                            and not member.flags & {"fail", "fail?", "handshake", "noaddr"})
            else:
                is_right = "fail" in member.flags
            if not is_right:
                raise NotYet("%s shows %s as %s, and %s as %s" % (
                    report.name, names.get(name, name), member, reports[0].name, first))
    # The nodes must also agree on the current epoch, because Valkey gives up an election when it
    # learns of a higher epoch. That can happen after consensus mode has ended.
    check_same(reports, "cluster_current_epoch")


def check_replicas(primary, replicas, offsets):
    """Raises NotYet unless the replicas are in sync. Clients may be writing, so replicas need only
    reach the offset that the primary had at the first check."""
    history = primary.replication["master_replid"]
    offset = offsets.setdefault(history, int(primary.replication["master_repl_offset"]))
    for replica in replicas:
        fields = replica.replication
        if (fields.get("master_link_status") != "up" or fields["master_replid"] != history
                or int(fields["slave_repl_offset"]) < offset):
            raise NotYet("%s is not in sync with %s" % (replica.name, primary.name))
    if sum("state=online" in text for text in primary.replication.values()) < len(replicas):
        raise NotYet("%s does not show all its replicas as online" % primary.name)
    if primary.me.slots and int(primary.info.get("eir_sync_copies", 0)):
        primary.expect("eir_in_sync_copies", 1 + len(replicas))


def check_replication(reports, offsets):
    shards = {report.id: (report, []) for report in reports if report.me.primary == "-"}
    for report in reports:
        if report.id not in shards:
            if report.me.primary not in shards:
                raise NotYet("%s has no running primary" % report.name)
            shards[report.me.primary][1].append(report)
    for primary, replicas in shards.values():
        check_replicas(primary, replicas, offsets)


def draining_count(node):
    with node.client() as client:
        plan = client.call("CLUSTER", "PLAN")
    return len(plan[plan.index(b"draining") + 1])


def check_voters(reports):
    """Checks that the voters are the largest possible odd number of the undrained nodes, with
    spares in the minority. If only two nodes run, a third voter may be away."""
    check_same(reports, "eir_consensus", "off")
    reports[0].expect("eir_consensus", "on", "off")
    if reports[0].info.get("eir_consensus") != "on":
        return
    for field in "eir_consensus_leader", "eir_metadata_version", "eir_voters":
        check_same(reports, field)
    reports[0].expect("eir_consensus_leader", *(report.id for report in reports))
    if reports[0].info["eir_voters"] == "3" and len(reports) == 2 < len(reports[0].members):
        for report in reports:
            report.expect("eir_voters_reachable", 2)
        return
    needed = sum(bool(report.me.slots or report.me.primary != "-" or report.is_witness)
                 for report in reports)
    fewest = min((len(reports) - 1) | 1, 2 * needed - 1, VOTERS_MAX)
    # Members that are being drained lower the required number of voters. Count them only if voters
    # seem to be missing, because counting queries every member.
    if int(reports[0].info["eir_voters"]) < fewest:
        fewest = min(fewest, (len(reports) - draining_count(reports[0].node) - 1) | 1)
    for report in reports:
        report.expect("eir_voters", *range(fewest, len(reports) + 1, 2))
        report.expect("eir_voters_reachable", report.info["eir_voters"])


def check_plans(reports):
    for report in reports:
        report.expect("eir_shape_state", "none", "ok", "degraded", "waiting", "paused")
        for job in [] if isinstance(report.migrations, ReplyError) else report.migrations:
            if job[job.index(b"state") + 1] not in MIGRATION_ENDS:
                raise NotYet("%s migrates slots" % report.name)


def wait_settled(nodes, seconds=40.0):
    """Waits until the cluster has settled. `nodes` must list all of its running members."""
    assert nodes
    offsets = {}

    def has_settled():
        reports = [Report(node) for node in nodes]
        check_agreement(reports)
        check_replication(reports, offsets)
        check_voters(reports)
        check_plans(reports)
        return True
    # Poll only every 0.2 seconds, because each check of the cluster is costly.
    wait_until(has_settled, seconds, "the cluster settles", pause=0.2)
