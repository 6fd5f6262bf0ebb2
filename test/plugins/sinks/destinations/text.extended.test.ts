import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { MAX_RECEIPT_BYTES } from "../../../../core/plugin/index.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { aMessage, resolutionOf, retractionOf } from "../../../support/destinations/deliveries.ts"
import { cutNumbersIn, EXPLORER, hostileMessage, MAX_UINT } from "../../../support/destinations/hostile.ts"
import { choices, isLong } from "../../../support/seed.ts"
import { pluginServices } from "../sink.ts"
import { start } from "./start.ts"

const ROUNDS = isLong ? 120 : 24

describe.each(CHATS)("$name", (service) => {
  it.effect("shows any text exactly or shortened, within the service's sizes, and never as markup", () =>
    Effect.gen(function* () {
      const { chat, send, receipts } = yield* start(service)
      const random = choices(service.name.length)
      for (let round = 0; round < ROUNDS; round++) {
        const [isSmall, isPlain, isCombined] = [round % 2 === 0, round % 3 === 2, round % 8 >= 6]
        const all = Array.from({ length: isCombined ? 40 : 1 }, (_, i) => ({
          key: `${i}`,
          message: hostileMessage(random, isSmall),
        }))
        chat.fault = isPlain ? "formatting" : null
        chat.messages = []
        yield* TestClock.adjust("5 minutes")
        yield* send(...all)
        const posted = chat.messages[0]!
        yield* TestClock.adjust("5 minutes")
        yield* send(...all.map(random.chance(0.5) ? retractionOf : resolutionOf))

        assert.lengthOf(chat.messages, 2)
        for (const { text, links, live, isFormatted } of [posted, ...chat.messages]) {
          const foreign = links.filter((link) => !link.startsWith(EXPLORER))
          assert.deepStrictEqual([live, foreign, cutNumbersIn(text), isFormatted], [[], [], [], !isPlain], text)
        }
        assert.strictEqual(posted.struck, "")
        for (const receipt of receipts.values())
          assert.isAtMost(Buffer.byteLength(JSON.stringify(receipt)), MAX_RECEIPT_BYTES)
        if (!isSmall || isPlain || isCombined) continue
        const { title, text, fields, labels } = all[0]!.message
        for (const exact of [
          title,
          text,
          ...fields.flatMap(({ name, value }) => [name, value]),
          ...Object.values(labels),
        ]) {
          assert.include(posted.text, exact)
          assert.include(chat.messages[0]!.text, exact)
        }
      }
    }).pipe(Effect.provide(pluginServices())),
  )

  it.effect("keeps an amount whole beside a name of 100 kB, and counts the fields that it leaves out", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(service)
      const name = "{{DATE(2020-01-01T00:00:00Z)}} <&*".repeat(3_000)
      const fields = Array.from({ length: 50 }, (_, i) => ({
        name: `Field ${i}`,
        value: i === 0 ? MAX_UINT : name,
        url: `${EXPLORER}${"x".repeat(350)}`,
      }))
      yield* send({ key: "a", message: aMessage({ text: `${MAX_UINT} ${name}`, fields }) })
      const { text, live } = chat.messages[0]!
      assert.deepStrictEqual([text.split(MAX_UINT).length - 1, live], [2, []])
      assert.include(text, `${50 - text.match(/Field \d+/g)!.length} more not shown`)
    }).pipe(Effect.provide(pluginServices())),
  )
})
