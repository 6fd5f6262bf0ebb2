import { Struct } from "effect"
import type { JsonObject, WordedEvent, Wording } from "../../../core/plugin/index.ts"
import { harmless, shortHex } from "../../../core/plugin/index.ts"
import { changedFirst, readingsOf, sampleText, summaryOf, valuesOf } from "../../shared/worded-values.ts"
import type { Config } from "./config.ts"
import { recordTypeOf, selectedFields, type Selector } from "./selector.ts"

type Event = {
  readonly kind: "sample" | "new" | "changed"
  readonly id: string | null
  readonly fields: JsonObject
  readonly changed: ReadonlyArray<string>
  readonly invalid: ReadonlyArray<string>
  readonly previous: { readonly fields: JsonObject } | null
  readonly timestamp: number
}

/** How events are worded in messages. The URL may be a secret, so it is never shown. */
export const wording: Wording<Config, Selector> = {
  event: (json, { selector, ...book }): WordedEvent => {
    const { kind, id, fields, changed, invalid, previous, timestamp } = json as Event
    const type = recordTypeOf(selector === undefined ? [] : selectedFields(selector))
    const values = valuesOf("", fields, type, book)
    const readings = changedFirst(readingsOf(values, valuesOf("", previous?.fields ?? {}, type, book)))
    const item = harmless(shortHex(id ?? ""), 80)
    const texts = {
      sample: () => sampleText(readings.map(({ text }) => text)) || "A sample",
      new: () => `New item ${item}${values.length === 0 ? "" : `: ${summaryOf(values)}`}`,
      changed: () => {
        const now = valuesOf("", Struct.pick(fields, changed), type, book)
        return `Item ${item} changed: ${sampleText(now.map(({ name, short }) => `${name} is ${short}`))}`
      },
    }
    return {
      text: texts[kind](),
      fields: [
        ...(id === null ? [] : [{ name: "Item", value: id, identifies: true }]),
        ...(invalid.length === 0 ? [] : [{ name: "Unreadable", value: invalid.join(", ") }]),
        ...readings.flatMap((reading) => reading.fields),
      ],
      time: timestamp * 1000,
    }
  },
  selector: (_, { config }) =>
    config?.items === undefined
      ? { one: "sample", many: "samples" }
      : { one: "new or changed item", many: "new or changed items" },
}
