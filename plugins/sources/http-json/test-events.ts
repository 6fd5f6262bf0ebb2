import { isDeepStrictEqual } from "node:util"
import type { Fields, TestEvent, TestEvents } from "../../../core/plugin/index.ts"
import { withChoices } from "../../shared/test-events.ts"
import type { Config } from "./config.ts"
import type { Selector } from "./selector.ts"

const ELEMENTS = ["new", "changed"]

/** Whether a test's event is an element instead of a sample. Without a config, what the test has written decides. */
const isElement = ({ config, written }: TestEvent<Config, Selector>): boolean =>
  config === undefined
    ? written["id"] != null || ELEMENTS.includes(written["kind"] as string)
    : config.items !== undefined

const valuesOf = (event: Fields) => event["fields"] as Fields

const changedSince = (before: Fields | undefined, now: Fields): ReadonlyArray<string> =>
  Object.keys(valuesOf(now)).filter((name) => before && !isDeepStrictEqual(valuesOf(before)[name], valuesOf(now)[name]))

/** Whether a sample can become `previous`. One without any value, or with an invalid one, cannot. */
const isUsable = (sample: Fields): boolean =>
  Object.values(valuesOf(sample)).some((value) => value !== null) && isDeepStrictEqual(sample["invalid"], [])

export const testEvents: TestEvents<Config, Selector> = {
  defaults: (event) => {
    const timestamp = Math.floor(event.time / 1000)
    return isElement(event)
      ? withChoices(event, { kind: ELEMENTS }, { timestamp, id: `${event.primary}-${event.index}` })
      : withChoices(
          event,
          { kind: ["sample"] },
          { timestamp, previous: event.written["previous"] == null ? null : { timestamp } },
        )
  },

  derive: (fields, event) => {
    const earlier = event.earlier.map((one) => one.fields)
    if (isElement(event)) {
      const known = earlier.findLast(({ id }) => id === fields["id"])
      return {
        kind: (known ?? event.written["changed"]) === undefined ? "new" : "changed",
        changed: changedSince(known, fields),
      }
    }
    const previous =
      event.written["previous"] === undefined
        ? earlier.findLast(isUsable)
        : ((fields["previous"] ?? undefined) as Fields | undefined)
    return { kind: "sample", previous: previous ?? null, changed: changedSince(previous, fields) }
  },

  miss: ({ kind, changed }, { written }) =>
    kind === "changed" && written["kind"] === undefined && isDeepStrictEqual(changed, [])
      ? "an earlier element has its `id`, and none of its fields has changed"
      : null,
}
