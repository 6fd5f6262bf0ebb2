import { Effect } from "effect"
import type { JsonObject } from "../../../../core/model/fields.ts"
import { compileTemplate } from "../../../../core/plugin/template.ts"
import { aMatch, matchDelivery } from "../sink.ts"

/** Lets a template under test write `a` for `event.args.a`. */
export const PRELUDE = "{% set a = event.args.a %}{% set b = event.args.b %}"

export const messageWith = (args: JsonObject): string => matchDelivery(aMatch("m1", { args }))[1].body

/** Compiles a template, and returns the function that renders a match with the given arguments. */
export const renderer = (source: string) =>
  Effect.map(
    compileTemplate(PRELUDE + source, []),
    ({ render }) =>
      (args: JsonObject) =>
        render(messageWith(args), { bodySecrets: {}, hidden: [] }),
  )

export const rendered = (source: string, args: JsonObject) => Effect.flatMap(renderer(source), (render) => render(args))

/** A seeded choice among items. */
export const picker =
  (seed: number) =>
  <A>(items: ReadonlyArray<A>): A => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0
    return items[Math.floor((seed / 2 ** 32) * items.length)]!
  }

export const RUNS = process.env["BLOCKWATCHER_TEST_SOAK"] ? 3_000 : 60
