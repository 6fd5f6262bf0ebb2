import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Edit, editedText } from "../../../../server/cli/commands/watch/file.ts"
import { readRows } from "../../../../server/cli/commands/watch/rows.ts"

const [A, B, C] = ["a1", "b2", "c3"].map((byte) => `0x${byte.repeat(20)}`) as [string, string, string]

describe("the rows of --from", () => {
  const read = (text: string) => readRows(text, (name) => /^(\d+|base)$/.test(name))
  const short = (text: string) => read(text).rows.map(({ written, name, chain }) => [written, name ?? "", chain ?? ""])

  it.each([
    `address,name,chainId\n${A},Vault #2,1\n${B},"Fees, old",8453`,
    `"${A}","Vault #2",1\r\n"${B}","Fees, old",8453\r\n`,
    `Our contracts\n\nChain;Label;Address;Notes\n1.0;Vault #2;${A};x\n;;;\n8.453;Fees, old;${B};\n`,
    `address\tname\tchainId\ttags\n${A}\t Vault #2 \t1\tx\n# old\n${B}\tFees, old\t8,453\t`,
  ])("are read from %j", (text) =>
    assert.deepStrictEqual(short(text), [
      [A, "Vault #2", "1"],
      [B, "Fees, old", "8453"],
    ]),
  )

  it("have one quote where CSV doubles it", () =>
    assert.deepStrictEqual(short(`${A},"Treasury, ""main""",1`), [[A, 'Treasury, "main"', "1"]]))

  it("may lack names or chains, and have prefixes", () => {
    assert.deepStrictEqual(short(`${A},base`), [[A, "", "base"]])
    assert.deepStrictEqual(short(`Vault,eth:${A}`), [[`eth:${A}`, "Vault", ""]])
    assert.deepStrictEqual(short(`eth:${A}\n${B}`), [
      [`eth:${A}`, "", ""],
      [B, "", ""],
    ])
  })

  it.each([
    [`address,name\n${A},One\n0xb2b2,Two`, /line 3/],
    [`${A},One,1,x`, /name them/],
    [`address, name, chainId\n${A},my , comma,1\n${B},Two,1`, /line 2 .*in double quotes/],
    [`address;chain;name\n${A};1;One\n${B};1;Fees; old`, /line 3 .*in double quotes/],
    [`${A},my, comma,1\n${B},Two,1`, /in double quotes/],
    [`{ "Vault": "${A}" }`, /jq/],
    [`${A},Tr\uFFFDsor,1`, /UTF-8/],
    [`${A},Vault,1`.replaceAll(/./g, "$&\0"), /save the file as UTF-8/],
    ["", /no addresses/],
  ])("are refused in %j", (text, problem) => assert.match(read(text).problems.join(), problem))
})

describe("the file of a watch", () => {
  const entry = (address: string) => `{ "network": "n", "address": "${address}" }`
  const block = (address: string) => `network: n\n    address: ${address} # why\n    presets:\n      paused: false`
  const EDITS: ReadonlyArray<Edit> = [
    { added: [{ network: "n", address: C, name: 'Gold: "bar" #1' }] },
    { completed: new Map([0, 1].map((i) => [i, { name: "true", presets: { "funds-leaving": { trusted: [C] } } }])) },
    { completed: new Map([[1, { abi: ["event A()"] }]]) },
    { completed: new Map([0, 1].map((i) => [i, { abi: { file: "../out/A b.json" } }])) },
    { removed: 0 },
    { removed: 1 },
    { removed: 0 },
    { added: [{ network: "n", address: A }] },
  ]

  it.live.each([
    ["yaml", `# head\nid: w\naddresses: # kept\n  - ${entry(A)}\n\n  # kept\n  - ${entry(B)}\npresets: {} # kept`],
    ["yaml", `id: w\naddresses:\n  # kept\n  - ${block(A)}\n  - ${block(B)}\n---\nid: other\naddresses: []\n`],
    ["yaml", `- id: w\n  addresses:\n  - ${entry(A)}\n  - ${entry(B)}`],
    ["yml", `id: w # kept\naddresses: [${entry(A)}, ${entry(B)}]\n`],
    ["json", `{"id":"w","addresses":[${entry(A)},${entry(B)}]}`],
    [
      "jsonc",
      `{\n\t// kept\n\t"id": "w",\n\t"addresses": [\n\t\t${entry(A)},\n\t\t/* kept */\n\t\t${entry(B)},\n\t],\n}`,
    ],
  ])("keeps its comments and line ends through every edit: %s %j", ([type, written]) =>
    Effect.gen(function* () {
      for (const first of [written!, written!.replaceAll("\n", "\r\n")]) {
        let text = first
        for (const edit of EDITS) {
          // It is null unless the text means exactly what the edit says.
          const edited = yield* editedText(`watches/w.${type}`, text, "w", edit)
          assert.isNotNull(edited, `${JSON.stringify(edit)} in\n${text}`)
          text = edited!
          assert.strictEqual(text.split("kept").length, first.split("kept").length, text)
          if (first.includes("\r")) assert.notMatch(text, /(?<!\r)\n/)
          if (type === "json") JSON.parse(text)
        }
        assert.deepStrictEqual(text.match(/0x\w+/g), [A])
      }
    }),
  )

  it.live("is not edited through an anchor", () =>
    Effect.gen(function* () {
      const text = `- id: w\n  addresses: &all\n    - ${entry(A)}\n- id: other\n  addresses: *all\n`
      assert.isNull(yield* editedText("watches/w.yaml", text, "w", EDITS[0]!))
    }),
  )
})
