/* The name of the contract that a waiting call concerns, from the renderer to each destination. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { renderMessage } from "../../../../core/flow/message/render.ts"
import { MonitorDefinition, NetworkDefinition } from "../../../../core/model/resource.ts"
import { cardOf, plainText } from "../../../../plugins/shared/destination/card.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import { mailOf } from "../../../../plugins/sinks/email/mail.ts"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { pluginServices } from "../sink.ts"
import { startDestination } from "./driver.ts"
import { start } from "./start.ts"

const UPGRADE = "Would replace the code of Beacon 0x9fE4…a6e0 (controls 0xCf7E…0Fc9) by 0x5FC8…5707"
const PAYMENT = `Would move ${"900,".repeat(25)}000 USDC (90 %) from Timelock 0x0165…Eb8F to 0x90F7…b906`
const LONG = "Main vault of the lending market for staked ether, in its second version, which replaces the first"

/** The message of a derived monitor that watches the controller of contracts with these names. Its text is long. */
const messageOf = (headline: string, title: string, ...controlled: ReadonlyArray<string>) => {
  const names = Object.fromEntries(controlled.map((name, i) => [addressOf(i + 1), name]))
  const monitor = { id: "queue", title, network: "net", selector: {}, sinks: [] }
  return renderMessage([{ id: "1", monitor: "queue", network: "net", event: {} }], {
    source: { ...evmRpc, wording: { event: () => ({ headline, text: "<&_".repeat(400), isProgress: true }) } },
    monitor: Schema.decodeUnknownSync(MonitorDefinition)(monitor),
    network: Schema.decodeUnknownSync(NetworkDefinition)({ id: "net", module: "evm-rpc", config: {}, names }),
    isDerived: true,
    controlled: Object.keys(names),
  })
}

const BEACON = messageOf(UPGRADE, "Call scheduled in Timelock 0x0165…Eb8F", "Main vault")

describe.each([
  ["a timelock's call", "Main vault", BEACON],
  ["a governor's proposal", LONG, messageOf(PAYMENT, "Proposal in Governor 0x0165…Eb8F", LONG, `${LONG}2`, "Pool")],
  ["a proposal to its Safe", "Main vault", messageOf(PAYMENT, `Proposal to ${"Council ".repeat(12)}`, "Main vault")],
  ["its own proposal", LONG, messageOf(PAYMENT, `Proposal to ${LONG}`)],
])("a contract keeps its name in the title of %s", (_, name, message) => {
  it("which begins with the effect, and cuts no number", () => {
    assert.include(message.title, name)
    assert.match(message.title, /^Would (replace|move)/)
    assert.notMatch(message.title, /[\d,]…(?!\w)/)
    assert.isAtMost(message.title.length, 200)
  })

  it("in the subject of an email", () =>
    assert.include(mailOf({ ...cardOf(message), state: "retracted" }).subject, name))

  it.live("at PagerDuty, Alertmanager and ntfy", () =>
    Effect.gen(function* () {
      const pager = yield* startPagerDuty(Infinity)
      yield* (yield* startDestination(pagerduty, pager.config)).deliver(["a", message])
      assert.include([...pager.open.values()][0]!.payload.summary, name)
      for (const plugin of [alertmanager, ntfy]) {
        const receiver = yield* startReceiver()
        receiver.always(respond(200, { body: plugin === ntfy ? '{"id":"a","event":"message"}' : "" }))
        yield* (yield* startDestination(
          plugin,
          plugin === ntfy ? { url: `${receiver.origin}/alerts` } : { urls: [receiver.origin] },
        )).deliver(["a", message])
        assert.include(`${receiver.requests.at(-1)!.body}`, name)
      }
    }),
  )

  for (const service of CHATS)
    it.effect(`in ${service.name}, alone and combined with others`, () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        yield* send({ key: "alone", message })
        yield* send(...Array.from({ length: 40 }, (_, i) => ({ key: `${i}`, message })))
        assert.isBelow(chat.messages.length, 41)
        for (const { text } of chat.messages) assert.include(text, name)
      }).pipe(Effect.provide(pluginServices())),
    )
})

it("a destination with no room for a title keeps both of its ends", () =>
  assert.match(plainText(cardOf(BEACON), 160), /Would replace.*Main vault/))
