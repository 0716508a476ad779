"""Tests the chart's Secrets: the one that it generates, and the names of their keys."""
import base64
import json
import unittest

import eirtest
from hosts.helm_chart import EVERYTHING, helm, helm_in_cluster, objects_of, pods_of, render

NAME = "eir-generated-auth"
UNSET = {"auth": {}}
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-eir-0"}}


def mounted(pod):
    """Returns the Secret and the key of each file that the pod gets from a Secret."""
    return {volume["name"] + "/" + item["path"]: (volume["secret"]["secretName"], item["key"])
            for volume in pod["spec"]["volumes"] if "secret" in volume
            for item in volume["secret"]["items"]}


class Generated(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.installed = objects_of(helm_in_cluster(UNSET))
        cls.secret = cls.installed.pop("Secret/" + NAME)

    def test_each_installation_gets_credentials_of_its_own_before_any_pod(self):
        other = objects_of(helm_in_cluster(UNSET))["Secret/" + NAME]
        self.assertEqual(set(self.secret["data"]), {"password", "cluster-secret"})
        values = {*self.secret["data"].values(), *other["data"].values()}
        self.assertEqual(len(values), 4)
        for value in values:
            self.assertRegex(base64.b64decode(value).decode(), "^[A-Za-z0-9]{48}$")
        # Helm leaves a hook alone in a rollback and an uninstallation.
        self.assertEqual(self.secret["metadata"]["annotations"],
                         {"helm.sh/hook": "pre-install,pre-upgrade", "helm.sh/hook-weight": "-2"})
        self.assertEqual(self.installed, render(auth={"secret": NAME}))

    def test_an_upgrade_and_a_new_installation_keep_the_secret(self):
        for stored, words in (([self.installed["StatefulSet/eir"]], ["--is-upgrade"]), ([], [])):
            objects = objects_of(helm_in_cluster(UNSET, [self.secret, CLAIM, *stored], words))
            self.assertEqual(set(objects), set(self.installed))
            self.assertEqual(objects["StatefulSet/eir"], self.installed["StatefulSet/eir"])

    def test_a_cluster_that_has_credentials_gets_no_others(self):
        own = render()["StatefulSet/eir"]
        for stored, reason in (([own], "from the Secret auth"),
                               ([own, self.secret], "from the Secret auth"),
                               ([self.installed["StatefulSet/eir"]], "does not exist"),
                               ([CLAIM], "does not exist")):
            self.assertRegex(helm_in_cluster(UNSET, stored).stderr, "set auth.secret: .*" + reason)
        self.assertIn("only if it can see Kubernetes", helm(["template", "eir"], UNSET).stderr)

    def test_a_release_without_a_password_gets_none(self):
        done = helm_in_cluster({"shards": 1, "replicas": 0, "auth": {"enabled": False}})
        self.assertNotRegex(json.dumps(objects_of(done)), '"Secret"|secretName')

    def test_the_client_of_remote_storage_does_not_get_the_secret(self):
        remote = {"image": "a", "upload": "b", "envFrom": [{"secretRef": {"name": NAME}}]}
        done = helm_in_cluster({**UNSET, "backup": {"remote": remote}})
        self.assertIn("backup.remote must not use " + NAME, done.stderr)


class Keys(unittest.TestCase):
    def test_each_key_can_have_another_name(self):
        pods = pods_of(render(**{
            **EVERYTHING, "standby": {"secret": "site", "keys": {"password": "g"}},
            "auth": {**EVERYTHING["auth"],
                     "keys": {"password": "1", "clusterSecret": "no", "users": "c"}},
            "tls": {"secret": "tls", "keys": {"cert": "d", "key": "e", "ca": "F_.pem"}}}))
        wanted = {"auth/password": ("auth", "1"), "auth/cluster-secret": ("auth", "no"),
                  "users/users.acl": ("users", "c"), "tls/tls.crt": ("tls", "d"),
                  "tls/tls.key": ("tls", "e"), "tls/ca.crt": ("tls", "F_.pem"),
                  "standby/password": ("site", "g")}
        self.assertEqual(mounted(pods["StatefulSet/eir"]), wanted)
        for pod in pods.values():
            self.assertIn("auth/password", mounted(pod))
            self.assertLessEqual(mounted(pod).items(), wanted.items())

    def test_the_generated_secret_has_the_chosen_names(self):
        objects = objects_of(helm_in_cluster({"auth": {"keys": {"password": "a"}}}))
        self.assertEqual(set(objects["Secret/" + NAME]["data"]), {"a", "cluster-secret"})

    def test_a_mistaken_name_is_refused(self):
        for keys, said in ({"pasword": "a"}, "pasword"), ({"password": "a b"}, "a b"):
            done = helm(["template", "eir"], {"auth": {"secret": "auth", "keys": keys}})
            self.assertIn(said, done.stderr)


if __name__ == "__main__":
    eirtest.main()
