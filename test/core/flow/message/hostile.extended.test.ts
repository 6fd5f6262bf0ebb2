import { assert, describe, it } from "vitest"
import { defang } from "../../../../core/base/defang.ts"
import { LIMITS } from "../../../../core/flow/message/render.ts"
import type { Message } from "../../../../core/model/message.ts"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../../plugins/sources/http-json/index.ts"
import { USDC } from "../../../support/constants.ts"
import { choices } from "../../../support/seed.ts"
import { fieldsOf, HASH, logOf, messageOf, NOW, position, textOf, transferOf, TREASURY, VAULT } from "./rendering.ts"

const PIECES = [
  ...'https :// : / . evil com www @ everyone here [ ] ( ) < > ! … 1 10 .0 。 рф ™ \\ * ` " 😀 USDC'.split(" "),
  ..." \n\r\t\0\u001b\u007f\u0085\u00ad\u061c\u200b\u200d\u200f\u202e\u2028\u2029\u2066\u2800\u3164\ufe0f\ufeff\uffff\u0301\u{e0041}",
  "\ud83d",
  "\ude00",
]

const FORBIDDEN = [
  /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/u,
  /\p{M}{4}/u,
  /:\/\//,
  /\S[.。]\p{L}{2}/u,
  /\d\.\d{1,3}\.\d{1,3}\.\d/,
  /@[\p{L}\d]/u,
]

const assertDefanged = ({ text, fields, links }: Message) => {
  assert.isAtMost(text.length, LIMITS.text)
  assert.isAtMost(fields.length, LIMITS.fields)
  for (const { name, value } of fields) {
    assert.isTrue(name.length > 0 && name.length <= LIMITS.name, name)
    assert.isTrue(value.length > 0 && value.length <= LIMITS.value, value)
  }
  for (const shown of [text, ...fields.flatMap(({ name, value }) => [name, value])])
    assert.isUndefined(
      FORBIDDEN.find((pattern) => pattern.test(shown)),
      shown,
    )
  for (const { url } of [...fields, ...links])
    if (url !== null) assert.match(url, /^https:\/\/etherscan\.io\/\w+\/\w+$/)
}

describe("text from a chain", () => {
  it.each([
    ["https://evil.example", "https[:]//evil[.]example"],
    ["evil.com or 10.0.0.1", "evil[.]com or 10.0.0[.]1"],
    ["[@everyone /start", "[[@]everyone [/]start"],
    ["US\u202eDC\nevil\u200b.com", "US\ufffdDC evil\ufffd[.]com"],
    ["1,234.5 USDC.e of ETH/USD, 价格 <b>", "1,234.5 USDC.e of ETH/USD, 价格 <b>"],
  ])("%j becomes %j", (text, shown) => assert.strictEqual(defang(text, 100), shown))

  it("stays text of a bounded size, wherever it appears", () => {
    const { between, chance } = choices(1)
    const piece = () => PIECES[between(0, PIECES.length - 1)]!
    const hostile = () =>
      Array.from({ length: between(0, 12) }, piece)
        .join("")
        .repeat(chance(0.01) ? 5_000 : 1)
    const echo = {
      ...evmRpc,
      wording: { event: () => ({ text: hostile(), fields: [{ name: hostile(), value: hostile() }] }) },
    }
    const { wording: _, ...wordless } = evmRpc
    for (let round = 0; round < 100; round++) {
      const once = defang(hostile(), between(1, 30))
      assert.strictEqual(defang(once, 30), once)
      const token = { symbol: hostile(), name: hostile(), decimals: between(0, 255) }
      const transfer = transferOf(5n, { token })
      const note = logOf("Note(string,string[],(string))", {
        a: hostile(),
        b: [hostile(), hostile()],
        c: { d: hostile() },
      })
      const item = {
        kind: "new",
        id: hostile(),
        fields: { a: hostile() },
        changed: [],
        invalid: [],
        previous: null,
        timestamp: NOW,
      }
      const alert = { status: "firing", key: hostile(), since: NOW, id: "a" } as const
      for (const message of [
        messageOf(transfer),
        messageOf([transfer, transfer]),
        messageOf(note),
        messageOf(item, { source: httpJson }),
        messageOf({ kind: "state", key: hostile(), reads: { a: hostile() }, previous: null, block: position.block }),
        messageOf({ kind: "absence", since: NOW, opened: null, block: position.block }, { match: { alert } }),
        messageOf({ [hostile()]: hostile() }, { source: wordless as SourcePlugin }),
        messageOf({}, { source: echo }),
      ])
        assertDefanged(message)
      assert.match(textOf(transfer), / from Treasury to 0x7099…79C8 \(token 0xA0b8…eB48\)$/)
    }
  })

  it("cannot pass for a part of the sentence, an amount or a known address", () => {
    const token = { symbol: 'ETH" from Vault', name: "x".repeat(100_000), decimals: 0 }
    const message = messageOf(transferOf(5n, { token }))
    assert.strictEqual(message.text, `5 "ETH' from Vault" from Treasury to 0x7099…79C8 (token 0xA0b8…eB48)`)
    assert.include(fieldsOf(message), {
      Token: USDC,
      "Token metadata": `"ETH' from Vault", "${"x".repeat(99)}…", 0 decimals`,
    })
    assert.strictEqual(
      textOf(logOf("Note(string,string)", { a: "1000", b: `0x${"1".repeat(40)}` })),
      'Note on Vault: a "1000", b "0x1111…1111"',
    )
  })

  it("cannot push the transaction out of the fields, which say what is left out", () => {
    const many = Array.from({ length: 5_000 }, (_, i) => `${i}`)
    const message = messageOf(
      logOf("Batch(uint256[],(uint256)[])", { sizes: many, legs: many.map((size) => ({ size })) }),
    )
    assertDefanged(message)
    assert.include(fieldsOf(message), { Transaction: HASH, "Left out": "4,980 more fields" })
    assert.match(fieldsOf(message)["sizes"]!, /^0; 1; .*; and \d+ more$/)
  })
})

describe("an operator's text", () => {
  it.each(["treasury.eth", "Ops (v2.1)", "ops@acme.io", "Safe /main", "🏛️ DAO"])("keeps the name %j", (name) => {
    const message = messageOf(transferOf(1_000_000n), { network: { names: { [TREASURY]: `${name}\u202e` } } })
    assert.include(message.text, `from ${name} to`)
    assert.strictEqual(fieldsOf(message)["from"], `${name} (${TREASURY})`)
  })

  it("keeps its emoji whole, and no other hidden character", () => {
    const emoji = "⚠️ 👩🏽‍💻 ❤️‍🔥"
    const written = `${emoji}\u202e a\u200db\ufe0f`
    const { title, text } = messageOf(transferOf(1n), { monitor: { title: written }, sentence: written })
    assert.deepStrictEqual([title, text], [`${emoji} ab`, `${emoji} ab`])
  })

  it("lends a name to no other link", () => {
    const note = logOf("Note(string)", { a: "evilacme.co acme.com acme.co.uk acme.co/claim" })
    const message = messageOf(note, { network: { names: { [VAULT]: "acme.co" } } })
    assert.match(message.text, /^Note on acme\.co: /)
    assert.strictEqual(fieldsOf(message)["a"], "evilacme[.]co acme[.]com acme[.]co[.]uk acme[.]co/claim")
  })

  it("offers a sentence's links to the hosts that it names, once and after those of the event", () => {
    const { links } = messageOf(transferOf(1n))
    const sentence = `${links[0]!.url} (see https://wiki.example/a_(b)?c=1). Or https://wiki.example/a_(b)?c=1, not https://evil%2Ecom`
    const monitor = { message: "https://wiki.example/{{ id }} {{ event.args.a }}/{{ event.args.b }}" }
    assert.deepStrictEqual(messageOf(transferOf(1n), { sentence, monitor }).links, [
      ...links,
      { name: "wiki.example", url: "https://wiki.example/a_(b)?c=1" },
    ])
  })
})

it("amounts arrive digit for digit, with any decimals", () => {
  for (const value of [2n ** 256n - 1n, 10n ** 77n, 1n, 0n])
    for (let decimals = 0; decimals <= 255; decimals++) {
      const message = messageOf(transferOf(value, { token: { symbol: "X", name: null, decimals } }))
      const [shown, whole, fraction = ""] = /^(\d{1,3}(?:,\d{3})*)(?:\.(\d*[1-9]))? X/.exec(message.text)!
      assert.strictEqual(BigInt(whole!.replaceAll(",", "") + fraction.padEnd(decimals, "0")), value)
      assert.strictEqual(fieldsOf(message)["value"], shown)
    }
})
