import { assert, describe, it } from "vitest"
import { Schema } from "effect"
import { renderMessage } from "../../../../core/flow/message/render.ts"
import { NetworkDefinition } from "../../../../core/model/resource.ts"
import type { Alert } from "../../../../core/model/sink-event.ts"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { USDC } from "../../../support/constants.ts"
import {
  fieldsOf,
  logOf,
  messageOf,
  NOW,
  position,
  STRANGER,
  textOf,
  transferOf,
  TREASURY,
  VAULT,
} from "./rendering.ts"

const selector = { kind: "event", address: USDC, event: TRANSFER, include: ["token"] }
const anyToken = { kind: "event", event: TRANSFER, include: ["token"] }
const ONE = "1 USDC from Treasury to 0x7099…79C8 (token 0xA0b8…eB48)"
const one = transferOf(1_000_000n)
const alertOf = (more: Partial<Alert> = {}) => ({
  alert: { status: "firing", key: "", since: NOW - 42 * 60, id: "a", ...more } as const,
})

describe("a source's wording", () => {
  const event = { n: 5, order: { maker: "evil.com", legs: [{ size: "7" }], tags: ["a", "b"] }, gone: null }
  const worded = (hook: () => unknown) =>
    messageOf(event, { source: { ...evmRpc, wording: { event: hook } } as SourcePlugin })
  const plain = renderMessage([{ id: "0", monitor: "watch", network: "net", event }], {})

  it("is replaced by a sentence about the event's own fields, and not about its block", () => {
    const tick = { block: { number: 5, hash: "0x05" }, second: 5 }
    const { text } = renderMessage([{ id: "0", monitor: "ticks", network: "time", event: tick }], {})
    assert.strictEqual(text, "A match with second 5")
  })

  it("is not needed, nor are the monitor and the network", () => {
    assert.deepInclude(plain, {
      title: "watch",
      severity: "warning",
      links: [],
      time: null,
      status: "match",
      labels: {},
    })
    assert.strictEqual(plain.text, "A match with n 5, order › maker evil[.]com, order › legs › 0 › size 7 and 1 more")
    assert.deepStrictEqual(fieldsOf(plain), {
      n: "5",
      "order › maker": "evil[.]com",
      "order › legs › 0 › size": "7",
      "order › tags": "a, b",
    })
  })

  it.each<[string, () => unknown]>([
    ["throws", () => assert.fail("broken")],
    ["rejects", () => Promise.reject(new Error("broken"))],
    ["returns nothing", () => undefined],
    ["returns a blank sentence", () => ({ text: " " })],
    ["returns a number as a value", () => ({ text: "x", fields: [{ name: "n", value: 5 }] })],
    ["returns impossible decimals", () => ({ text: "x", amount: { value: 1n, decimals: 1e9, unit: "X" } })],
  ])("gives way to plain words if it %s", (_, hook) => assert.deepStrictEqual(worded(hook), plain))

  it("can link only to web pages", () => {
    const urls = [
      "javascript:alert(1)",
      "tg://resolve",
      "/tx/1",
      "https://me:secret@scan.example",
      "https://scan.example/a b\n",
    ]
    const { fields, links, time } = worded(() => ({
      text: "x",
      time: 1e300,
      fields: urls.map((url) => ({ name: "", value: "", url })),
      links: urls.map((url) => ({ name: "Page", url })),
    }))
    assert.deepStrictEqual(links, [{ name: "Page", url: "https://scan.example/a%20b" }])
    assert.deepStrictEqual(
      fields.map(({ url }) => url),
      [null, null, null, null, links[0]!.url],
    )
    assert.deepInclude(fields[0], { name: "(empty)", value: "(empty)" })
    assert.isNull(time)
  })
})

describe("marks", () => {
  const resolved = alertOf({ status: "resolved" })

  it("say what became of a match, before the default sentence or the monitor's", () => {
    assert.strictEqual(textOf(one, { retracted: true }), `Removed by a reorg: ${ONE}`)
    assert.strictEqual(textOf(one, { match: resolved }), `Resolved after 42 min: ${ONE}`)
    assert.strictEqual(
      textOf(one, { match: resolved, retracted: true, sentence: "See\nhttps://wiki.example" }),
      "Removed by a reorg, so this no longer ends the alert: Resolved after 42 min: See https://wiki.example",
    )
    assert.strictEqual(textOf(one, { sentence: " \n" }), ONE)
    const monitor = { title: "⚠️ Outflow", severity: "critical", labels: { team: "security" } }
    assert.deepInclude(messageOf(one, { monitor, test: true, match: alertOf() }), {
      ...monitor,
      title: "Test: ⚠️ Outflow",
      text: `Test: ${ONE}`,
      status: "firing",
      test: true,
    } as object)
  })

  it("tell an alert that ran out from one that recovered, also with a sentence of the monitor", () => {
    const ended = (minutes: number) => {
      const event = () => ({ text: "7 left", time: NOW * 1000, lapsesAfterMs: minutes * 60_000 })
      const source = { ...evmRpc, wording: { event } } as SourcePlugin
      return messageOf(one, { source, match: alertOf({ status: "resolved" }), sentence: "Mine" })
    }
    const text = "No further change beyond the limit, so the alert ends after 42 min: Mine"
    for (const minutes of [0, 42]) assert.deepInclude(ended(minutes), { text, status: "resolved", lapsed: true })
    assert.deepStrictEqual([ended(43).text, ended(43).lapsed], ["Resolved after 42 min: Mine", undefined])
  })

  it("give the reason of a resolution, and no duration, which its event cannot tell", () => {
    const message = messageOf(one, { match: alertOf({ status: "resolved", reason: "monitor_deleted", key: "eu" }) })
    assert.strictEqual(message.text, `Ended because the monitor was deleted; the alert was: ${ONE}`)
    assert.include(fieldsOf(message), { Reason: "monitor_deleted", Key: "eu" })
  })
})

describe("a sum", () => {
  const sumOf = (ofSelector: object, gate: object = {}, event = one) =>
    textOf(event, {
      monitor: { selector: ofSelector, gate: { type: "sum", of: "args.value", above: "5", window: "1h", ...gate } },
      match: { sum: "61000000000", count: 3 },
    })

  it("is in tokens if all hits are of one token", () => {
    assert.strictEqual(sumOf(selector), "3 transfers total 61,000 USDC within 1 h (token 0xA0b8…eB48)")
    assert.strictEqual(sumOf(anyToken, { by: "address" }), sumOf(selector))
  })

  it("is a plain number if they may not be, or if it adds up something else", () => {
    assert.strictEqual(sumOf(anyToken, { by: "args.to" }), "3 transfers total 61,000,000,000 within 1 h to 0x7099…79C8")
    for (const text of [
      sumOf({ ...selector, address: [USDC, VAULT] }),
      sumOf({ ...selector, address: VAULT }),
      sumOf({ ...selector, event: [TRANSFER, "event Fee(uint256 value)"] }),
      sumOf(selector, { of: "args.value / 1000" }),
      sumOf(selector, { above: "99000000000" }),
      textOf(one, { match: { sum: "61000000000", count: 3 } }),
    ]) {
      assert.include(text, "total 61,000,000,000")
      assert.notInclude(text, "USDC")
    }
  })

  it("is in coins for payments", () => {
    const payment = { kind: "native_transfer", via: "transaction", from: TREASURY, to: VAULT, value: "1", ...position }
    assert.strictEqual(
      sumOf({ kind: "native_transfer", depth: "any", from: TREASURY }, { of: "value", by: "from" }, payment),
      "3 transfers total 0.000000061 ETH within 1 h from Treasury",
    )
  })
})

describe("a digest", () => {
  const monitor = { selector: anyToken, gate: { type: "threshold", count: 2, windowMs: 90_000 } }

  it("adds up no tokens that only share a symbol", () => {
    assert.strictEqual(
      textOf([transferOf(5n, { address: VAULT }), one], { monitor }),
      `2 transfers within 1 min 30 s; the last: ${ONE}`,
    )
  })

  it("says which field was counted by its different values", () => {
    const gate = { ...monitor.gate, distinct: "args.from" }
    assert.match(
      textOf([one, one], { monitor: { ...monitor, gate } }),
      /^2 transfers with different from values total 2 USDC/,
    )
  })

  it("totals all members, and shows the last with their whole addresses", () => {
    const message = messageOf(
      Array.from({ length: 1000 }, () => one),
      { monitor },
    )
    assert.strictEqual(message.text, "1,000 transfers total 1,000 USDC within 1 min 30 s (token 0xA0b8…eB48)")
    assert.include(fieldsOf(message), { "996 of 1,000": ONE, Earlier: "995 more", to: STRANGER, Token: USDC })
  })
})

describe("an absence", () => {
  const event = { kind: "absence", since: NOW - 3700, opened: null, block: position.block }
  const gate = { type: "absence", window: "1h" }

  it("names its key, and says if a predicate chose the hits", () => {
    const monitor = { selector: anyToken, predicate: "args.value > 5", gate: { ...gate, by: "args.from" } }
    const message = messageOf(event, { monitor, match: alertOf({ key: STRANGER }) })
    assert.strictEqual(message.text, "No matching Transfer for 1 h from 0x7099…79C8")
    assert.deepStrictEqual(fieldsOf(message), { Key: STRANGER, Since: "2023-11-14 21:11:40 UTC" })
    assert.strictEqual(message.time, NOW * 1000)
  })

  it("says in a reminder how long it has lasted", () => {
    const match = alertOf({ reminder: 2, since: NOW - 3700 })
    assert.strictEqual(
      textOf(event, { monitor: { selector: anyToken, gate }, match }),
      "Reminder 2, unresolved since 2023-11-14 21:11:40 UTC: No Transfer for 1 h 1 min",
    )
  })

  it("names the event that opened it", () => {
    const opened = logOf("Started(uint256)", { id: "7000" })
    assert.strictEqual(
      textOf({ ...event, opened }, { monitor: { gate }, match: alertOf() }),
      "No follow-up for 1 h after Started on Vault: id 7000",
    )
  })

  it("takes nothing from a monitor that has changed since", () => {
    assert.strictEqual(
      textOf(event, { monitor: { selector, gate }, match: alertOf({ status: "resolved", reason: "monitor_edited" }) }),
      "Ended because the monitor was edited; the alert was: No event for 1 h 1 min 40 s",
    )
  })

  it.each([
    [{ kind: "transaction", from: TREASURY }, "No transaction for 1 h from Treasury"],
    [{ kind: "call", address: VAULT, function: "function poke()" }, "No call of poke for 1 h on Vault"],
    [
      { ...selector, args: { to: TREASURY, from: [VAULT, USDC] } },
      "No Transfer for 1 h to Treasury on 0xA0b8…eB48 (filtered by from)",
    ],
    [{ kind: "state", reads: { gas: { balance: VAULT } } }, "No sample of gas for 1 h on Vault"],
    [{ kind: "block" }, "No block for 1 h"],
  ])("names what is missing for %j", (ofSelector, text) => {
    assert.strictEqual(textOf(event, { monitor: { selector: ofSelector, gate }, match: alertOf() }), text)
  })
})

it("max_once says that it holds further events back", () => {
  const message = messageOf(one, { monitor: { selector, gate: { type: "max_once", windowMs: 600_000 } } })
  assert.strictEqual(fieldsOf(message)["Cooldown"], "Further events are not reported for 10 min")
})

it("a match has a message although the plugin of its network, which has names, is missing", () => {
  const definition = { id: "net", module: "missing", config: {}, names: { a: "Treasury" } }
  const network = Schema.decodeUnknownSync(NetworkDefinition)(definition)
  const { text } = renderMessage([{ id: "0", monitor: "watch", network: "net", event: { value: "7" } }], { network })
  assert.include(text, "value 7")
})
