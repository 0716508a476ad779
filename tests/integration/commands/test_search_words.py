"""Tests that words are found and ranked as people write them, in any script.
tests/unit/search/test_words.c shows how texts are cut."""
import random
import unicodedata

import eirtest
import proxies
from formats.search_replies import as_map, plain

STOP_WORDS = ("a an and are as at be but by for if in into is it no not of on or such that the "
              "their then there these they this to was will with").split()
# Each alphabet has its letters, and the marks that may follow them.
SPACED = [("abcXYZ019_", ""), ("aeoéÈñßẞıİIłŒﬁ", "\u0301\u0323\u00ad"), ("αΣςΌώΐ", "\u0301"),
          ("иЙёЖд", "\u0306"), ("कहदष", "ि्ं\u200d"), ("كتابﻻ", "َّ\u200c"), ("שלום", "ָ"),
          ("Ａｂ１²𝐁", "")]
UNSPACED = [("图像处理画𠮷々⼀", "\ufe00"), ("かはスカｶﾊー", "\u3099"), ("กนมาำไ", "้ิ"),
            ("ກລວ", "ິ"), ("ខមរ", "្ែ"), ("မနစ", "ြ်"), ("서울한", ""), ("🍕👍❤", "\ufe0f")]
SEPARATORS = (*" \t\n\0\u00a0\u3000\u200b", *"-.,'\"\\/|@$*%(){}[]<>=~:;!?", *"’“—…«。、¿€™→")


def random_word(chance, alphabet, size):
    letters, marks = alphabet
    return "".join(letter + (chance.choice(marks) if marks and chance.random() < 0.3 else "")
                   for letter in chance.choices(letters, k=size))


def random_pieces(chance):
    """Returns the pieces of a text between its word boundaries, each with whether it is a word
    other than a stop word. In a script without spaces, a word may end after any character."""
    pieces, is_in_word = [], False
    for _ in range(chance.randrange(1, 16)):
        choice = chance.random()
        if choice < 0.3:
            alphabet = chance.choice(UNSPACED)
            pieces += [(random_word(chance, alphabet, 1), True)
                       for _ in range(chance.randrange(1, 5))]
        elif choice < 0.5 or is_in_word:
            pieces += [(text, False)
                       for text in chance.choices(SEPARATORS, k=chance.randrange(1, 3))]
        elif choice < 0.65:
            pieces.append((chance.choice([str.lower, str.title])(chance.choice(STOP_WORDS)), False))
        else:
            word = random_word(chance, chance.choice(SPACED), chance.randrange(1, 7))
            folded = unicodedata.normalize("NFKC", word).lower().replace("\u00ad", "")
            pieces.append((word, folded not in STOP_WORDS))
        is_in_word = choice >= 0.5 and not is_in_word
    return pieces


def find(client, query, *options):
    return [key.decode() for key in client.call(
        "FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", 0, 1000, "DIALECT", 2, *options)[1:]]


def typed(client, text, *options):
    return sorted(find(client, "$q", "PARAMS", 2, "q", text, *options))


class Words(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.client = self.start_server().client()

    def fill(self, definition, texts):
        """Each text is its own key."""
        self.client.call("FLUSHALL")
        self.client.call("FT.CREATE", "i", *definition.split())
        self.client.pipeline([("HSET", text, "t", text) for text in texts])

    def test_any_piece_between_word_boundaries_finds_its_document(self):
        for seed, options in enumerate(("", "KEEPACCENTS LANGUAGE french", "LANGUAGE_FIELD l",
                                        "LANGUAGE turkish STOPWORDS 0")):
            chance, tries = random.Random(seed), []
            self.fill(options + " SCHEMA t TEXT", [])
            for key in range(500):
                pieces = random_pieces(chance)
                self.client.call("HSET", key, "t", "".join(text for text, _ in pieces))
                for _ in range(8):
                    start = chance.randrange(len(pieces))
                    part = pieces[start:chance.randrange(start, len(pieces)) + 1]
                    text = "".join(text for text, _ in part)
                    if any(is_word for _, is_word in part):
                        tries += [(key, text), (key, unicodedata.normalize("NFD", text))]
            replies = self.client.pipeline([
                ("FT.SEARCH", "i", "$q", "INKEYS", 1, key, "NOCONTENT", "PARAMS", 2, "q", text)
                for key, text in tries])
            self.assertGreater(len(tries), 4000)
            self.assertEqual([text for (key, text), reply in zip(tries, replies)
                              if reply != [1, b"%d" % key]][:5], [], options)

    def test_a_word_is_found_in_any_case_and_form_and_beside_any_punctuation(self):
        queries = {"Guide de l’installation": "installation", "Garden\u00a0chair": "chair",
                   "U\u0308bersetzung": "übersetzung", "İstanbul": "istanbul", "ΟΔΟΣ": "οδός",
                   "Straße": "STRASSE", "éditeur": "editeur", "ｆｉｌｅ": "ﬁle", "мой": "МОЙ",
                   "мои": "мои", "C:\\Users\\new": "new", "un thé": "THÉ", "ガス": "ｶﾞｽ",
                   "カス": "カス"}
        self.fill("SCHEMA t TEXT NOSTEM", queries)
        for text, query in queries.items():
            self.assertEqual((find(self.client, query), typed(self.client, query)),
                             ([text], [text]))

    def test_a_backslash_is_an_escape_only_in_the_query_itself(self):
        self.fill("SCHEMA t TEXT", ["dir_x", r"dir\_x"])
        for query, wanted in (r"dir\_x", "dir_x"), (r'"dir\_x"', "dir_x"), (r"dir\\_x", r"dir\_x"):
            self.assertEqual(find(self.client, query), [wanted])
        self.assertEqual(typed(self.client, r"dir\_x"), [r"dir\_x"])

    def test_a_script_without_spaces_is_found_by_any_part(self):
        texts = ["この画像を保存する", "这是一个图像处理程序", "像画", "图像，处理", "USB接口"]
        self.fill("SCHEMA t TEXT", texts)
        for query in "画像", "图像处理", "像", "处理", "B接", "USB接", "像处程":
            wanted = [text for text in texts if query in text and query != "B接"]
            self.assertEqual(typed(self.client, query), sorted(wanted), query)
        self.assertEqual(find(self.client, "%%xy%%"), [])

    def test_the_forms_of_a_word_find_each_other_although_the_index_has_no_accents(self):
        for language, forms in (("french", ["installées", "installé", "installer"]),
                                ("spanish", ["información", "informaciones"]),
                                ("portuguese", ["informação", "informações"]),
                                ("german", ["Häuser", "Haus"]), ("greek", ["δρόμος", "ΔΡΟΜΟΥΣ"]),
                                ("turkish", ["kitapları", "KİTAPLARI", "kitap"])):
            for option in "", "LANGUAGE_FIELD l", "KEEPACCENTS":
                self.fill("LANGUAGE %s %s SCHEMA t TEXT" % (language, option), forms)
                for form in forms:
                    self.assertEqual(typed(self.client, form), sorted(forms), (form, option))
                    bare = unicodedata.normalize("NFD", form).encode("ascii", "ignore").decode()
                    if len(bare) == len(form) and option != "KEEPACCENTS":
                        self.assertIn(form, typed(self.client, bare))

    def test_an_index_can_keep_accents_also_after_a_reload(self):
        self.fill("KEEPACCENTS SCHEMA t TEXT NOSTEM", ["cote", "côte", "co\u0302té"])
        self.client.call("DEBUG", "RELOAD")
        info = as_map(plain(self.client.call("FT.INFO", "i")))
        self.assertEqual(info[b"index_options"], [b"KEEPACCENTS"])
        self.assertEqual([find(self.client, query) for query in ("cote", "CÔTE", "côté", "co*")],
                         [["cote"], ["côte"], ["co\u0302té"], ["cote"]])

    def test_the_namespaces_of_langgraph_are_not_folded_also_after_a_reload(self):
        names = ["rené", "rene", "Rene", "田中太郎", "田中", "jones", "jone", "will", "ﬁn", "fin",
                 "田中\u3000太郎", "W", "Sjone"]
        self.client.call("FT.CREATE", "i", *"""ON JSON SCHEMA $.prefix AS prefix TEXT $.key AS key
            TAG $.created_at AS created_at NUMERIC $.updated_at AS updated_at NUMERIC""".split())
        for name in names:
            self.client.call("JSON.SET", name, "$", '{"prefix": "users.%s"}' % name)
        for _ in range(2):
            for name in names:
                self.assertEqual(find(self.client, "@prefix:(users %s)" % name), [name])
                self.assertEqual(find(self.client, name, "LANGUAGE", "french"), [name])
            self.assertEqual(find(self.client, "@prefix:Ren*"), ["Rene"])
            self.client.call("DEBUG", "RELOAD")
        self.client.call("FT.ALTER", "i", "SCHEMA", "ADD", "$.body", "TEXT")
        self.assertCountEqual(find(self.client, "rene"), names[:3])

    def test_a_tag_is_composed_but_keeps_its_accents(self):
        self.fill("SCHEMA t TAG t AS exact TAG CASESENSITIVE", ["É", "E\u0301", "e"])
        self.assertEqual(find(self.client, "@t:{é}"), ["E\u0301", "É"])
        self.assertEqual(find(self.client, "@exact:{É}"), ["É"])

    def test_an_accent_does_not_move_a_text_to_the_end_of_the_order(self):
        texts = ["apple", "eclair", "Éclairs", "Fig", "Zebra"]
        self.fill("SCHEMA t TEXT SORTABLE", texts)
        self.assertEqual(find(self.client, "*", "SORTBY", "t"), texts)
        rows = self.client.call("FT.AGGREGATE", "i", "*", "LOAD", 1, "@t", "SORTBY", 1, "@t")[1:]
        self.assertEqual([row[1].decode() for row in rows], texts)

    def test_a_highlight_marks_the_original_text(self):
        for text, query, wanted in (
                ("l’E\u0301te\u0301 “ﬁn”", "ete fin", "l’[E\u0301te\u0301] “[ﬁn]”"),
                ("这是图像处理的像", "图像处理", "这是[图像处理]的像"), ("画像と像", "像", "画[像]と[像]"),
                ("1½ hy\u00adphen", "2 hyphen", "[1½] [hy\u00adphen]"),
                ("installées", "installer", "[installées]"),
                ("the war of the worlds", '"of the"', "the war [of] [the] worlds"),
                ("la la la land", '"la la land"', "la [la] [la] [land]"),
                ("京都と東京都", "東京都", "京都と[東京都]"), ("น้ำ ทำงาน", "น้ำ", "[น้ำ] ทำงาน"),
                ("接口3 口", "口3", "接[口3] 口")):
            self.fill("LANGUAGE french SCHEMA t TEXT", [text])
            reply = self.client.call("FT.SEARCH", "i", query, "HIGHLIGHT", "TAGS", "[", "]")
            self.assertEqual(reply[2][1].decode(), wanted)

    def test_stop_words_count_neither_for_a_slop_nor_for_a_score(self):
        texts = ["king of the hill", "king hill"]
        self.fill("SCHEMA t TEXT", texts + ["king of red hill"])
        self.assertEqual(sorted(find(self.client, "king hill", "SLOP", 0)), sorted(texts))
        self.assertEqual(find(self.client, "@t:(king of hill)", "SLOP", 0, "INORDER"), texts[:1])
        self.assertEqual(find(self.client, "@t:(of king)", "INORDER"), [])
        for scorer in "BM25STD", "TFIDF":
            rows = self.client.call("FT.SEARCH", "i", "king hill", "WITHSCORES", "NOCONTENT",
                                    "SCORER", scorer, "INKEYS", 2, *texts)
            self.assertEqual(rows[2], rows[4])

    def test_a_stop_word_is_no_stem_and_no_near_miss(self):
        self.fill("SCHEMA t TEXT", ["will", "willing", "at", "cats"])
        self.assertEqual(find(self.client, "willing"), ["willing"])
        self.assertEqual(find(self.client, "%cat%"), ["cats"])

    def test_a_field_without_stems_matches_only_the_word_itself(self):
        self.fill("SCHEMA t TEXT NOSTEM u TEXT", ["run", "running"])
        self.client.call("HSET", "other", "u", "run")
        self.assertEqual(sorted(find(self.client, "running")), ["other", "running"])

    def test_matching_one_more_word_never_lowers_the_rank(self):
        texts = ["bread %s %s" % ("word " * 10, last) for last in ("soup", "tuna")]
        self.fill("SCHEMA t TEXT", texts)
        for query in "bread ~tuna", "bread|tuna":
            self.assertEqual(find(self.client, query), texts[::-1])

    def test_a_whole_word_ranks_above_its_completions_and_near_misses_also_on_shards(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        for client in self.client, proxies.connect(cluster.nodes[0]):
            client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
            # The whole word is common, stands in long texts, and is on one shard only.
            wholes = ["{a}%d" % i for i in range(20)]
            client.pipeline([("HSET", key, "t", "mail " + "word " * 40) for key in wholes] + [
                ("HSET", i, "t", "mail%d " % i * 3) for i in range(9)])
            client.call("HSET", "exchanged", "t", "mial")
            for query, count in ("mail*", 29), ("%mail%", 30):
                keys = find(client, query)
                self.assertEqual((sorted(keys[:20]), len(keys)), (sorted(wholes), count))


if __name__ == "__main__":
    eirtest.main()
