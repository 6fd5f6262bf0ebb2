/* The property test of text.extended.test.ts, for the destinations that are not chats. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { MAX_RECEIPT_BYTES, type Message, type SinkPlugin } from "../../../../core/plugin/index.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import email from "../../../../plugins/sinks/email/index.ts"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { startAlertmanager } from "../../../support/destinations/alertmanager.ts"
import { startSmtp } from "../../../support/destinations/email.ts"
import { cutNumbersIn, EXPLORER, hostileMessage } from "../../../support/destinations/hostile.ts"
import { startNtfy } from "../../../support/destinations/ntfy.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { choices, isLong } from "../../../support/seed.ts"
import { startDestination, type Told } from "./driver.ts"

const ROUNDS = isLong ? 120 : 24

interface Shown {
  /** All that a reader sees. */
  readonly text: string
  readonly links: ReadonlyArray<string>
}

/** Sends random messages. `look` checks what is special about the service, and returns the latest message. */
const holdsFor = Effect.fnUntraced(function* (
  plugin: SinkPlugin,
  config: unknown,
  options: {
    readonly look: (key: string) => Effect.Effect<Shown>
    readonly combines?: boolean
  },
) {
  const { look, combines = false } = options
  yield* TestClock.setTime(Date.now())
  const { deliver, receipts } = yield* startDestination(plugin, config)
  const random = choices(plugin.name.length)
  for (let round = 0; round < ROUNDS; round++) {
    const [isSmall, isCombined] = [round % 2 === 0, combines && round % 8 >= 6]
    const messages: Array<Message> = Array.from({ length: isCombined ? 40 : 1 }, () => hostileMessage(random, isSmall))
    yield* TestClock.adjust("10 seconds")
    yield* deliver(...messages.map((message, i): Told => [`${round}-${i}`, message]))
    const { text, links } = yield* look(`${round}-0`)
    assert.deepStrictEqual([links.filter((link) => !link.startsWith(EXPLORER)), cutNumbersIn(text)], [[], []], text)
    if (!isSmall || isCombined) continue
    const { title, text: sentence, fields, labels } = messages[0]!
    for (const exact of [title, sentence, ...fields.map(({ value }) => value), ...Object.values(labels)]) {
      assert.include(text, exact)
    }
  }
  for (const receipt of receipts.values()) {
    assert.isAtMost(Buffer.byteLength(JSON.stringify(receipt)), MAX_RECEIPT_BYTES)
  }
})

const textsIn = (value: unknown): string =>
  typeof value === "object" && value !== null ? Object.values(value).map(textsIn).join("\n") : String(value)

describe("any text arrives exactly or shortened, within the service's sizes, and never as markup, in", () => {
  it.effect("pagerduty", () =>
    Effect.gen(function* () {
      const { config, open } = yield* startPagerDuty()
      const look = (key: string) =>
        Effect.sync(() => {
          const { payload, links = [] } = open.get(key)!
          return { text: textsIn(payload), links: links.map(({ href }) => href) }
        })
      yield* holdsFor(pagerduty, config, { look })
    }),
  )

  it.effect("alertmanager", () =>
    Effect.gen(function* () {
      const { config, find } = yield* startAlertmanager()
      const look = (key: string) =>
        Effect.map(find(key), ([alert]) => {
          const { labels, annotations, generatorURL } = alert!
          assert.containsAllKeys(annotations, ["summary", "description"])
          return { text: textsIn([labels, annotations]), links: generatorURL ? [generatorURL] : [] }
        })
      yield* holdsFor(alertmanager, config, { look })
    }),
  )

  it.effect("ntfy", () =>
    Effect.gen(function* () {
      const { config, published } = yield* startNtfy()
      const look = () =>
        Effect.map(published, (all) => {
          const { title, message, click, actions = [], attachment, content_type } = all.at(-1)!
          assert.deepStrictEqual([attachment, content_type], [undefined, undefined])
          assert.isAtMost(Buffer.byteLength(message), 4_095)
          const links = [...(click ? [click] : []), ...actions.map(({ url }) => url)]
          return { text: `${title}\n${message}`, links }
        })
      yield* holdsFor(ntfy, config, { look, combines: true })
    }),
  )

  it.effect("email", () =>
    Effect.gen(function* () {
      const { config, mails } = yield* startSmtp()
      const look = () =>
        Effect.sync(() => {
          const { html, text, raw, headers } = mails.at(-1)!
          assert.isBelow(Buffer.byteLength(html), 102_000)
          assert.isTrue(raw.split("\r\n").every((line) => line.length <= 998))
          assert.isEmpty(cutNumbersIn(`${headers["subject"]} ${text}`))
          const ours = /<\/?(?:!doctype|html|head|meta|body|table|tr|td|div|h1|p|a)(?: [\w-]+(?:="[^"<>]*")?)*>/g
          const shown = html.replace(ours, "")
          assert.notMatch(shown, /[<>]|&(?!#\d+;)/)
          return {
            text: shown.replace(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code))),
            links: Array.from(html.matchAll(/href="([^"]*)"/g), ([, href]) => href!),
          }
        })
      yield* holdsFor(email, config, { look, combines: true })
    }),
  )
})
