import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { newNames } from "../../../../core/alarms/presets/offers/names.ts"
import { withNames } from "../../../../server/cli/commands/add/names.ts"

const [A, B] = [`0x${"a1".repeat(20)}`, `0x${"b2".repeat(20)}`]
const NAMES = { [A]: 'Gold: "bar" #1', [B]: "true" }

const isSubsequence = (part: string, whole: string) =>
  whole.split("").reduce((found, char) => found + Number(char === part[found]), 0) === part.length

describe("the names that add writes", () => {
  it.live.each([
    ["yaml", "# head\nid:   n  # mine\nconfig:\n    urls:\n    - a # last\n\n# end"],
    ["yaml", "id: n\nnames:\n    0x01: Mine # keep\n# why\nmodule: m\n"],
    ["yaml", "id: n\nnames: # none yet\nmodule: m\n"],
    ["yaml", "id: n\nnames: {}\n"],
    ["yaml", "id: n\nmodule: |\n  m\n---\nid: other\n"],
    ["yaml", "- id: other\n- id: n\n  config: {\n    a: 1 }\n- id: last"],
    ["yml", "{ id: n, names: { '0x01': Mine } }"],
    ["json", '{"id":"n"}'],
    ["jsonc", '[{ "id": "other" }, {\n\t// mine\n\t"id": "n",\n\t"names": {\n\t\t"0x01": "Mine", // keep\n\t},\n}]'],
  ])("only add to the text of a seed: %s %j", ([type, written]) =>
    Effect.gen(function* () {
      for (const text of [written!, written!.replaceAll("\n", "\r\n")]) {
        const edited = yield* withNames(`networks/n.${type}`, text, "n", NAMES)
        assert.include(edited, B)
        assert.isTrue(isSubsequence(text, edited!), edited!)
        if (text.includes("\r")) assert.notMatch(edited!, /(?<!\r)\n/)
      }
    }),
  )

  it.live("do not reach another network through an anchor", () =>
    Effect.gen(function* () {
      const text = "- id: n\n  names: &all\n    '0x01': Mine\n- id: other\n  names: *all\n"
      for (const id of ["n", "other"]) assert.isNull(yield* withNames("networks/n.yaml", text, id, NAMES))
    }),
  )

  it("replace and imitate none of the user's, and hold no link", () => {
    const own = { [A.replaceAll("a", "A")]: "Treasury" }
    assert.deepStrictEqual(newNames(own, { [A]: "Safe", [B]: "treasury" }), { [B]: "treasury 0xb2b2…b2b2" })
    assert.deepStrictEqual(newNames({}, { [A]: "evil.com" }), { [A]: "evil[.]com" })
  })
})
