import { firstFew } from "../../../core/base/for-server.ts"

/** Each distinct text once, after the first few names that it is about: `a, b and 3 more: text`. */
export const saidOnce = (all: Iterable<readonly [name: string, text: string]>, names = 10): ReadonlyArray<string> =>
  Array.from(
    Map.groupBy(all, ([, text]) => text),
    ([text, group]) =>
      `${firstFew(
        group.map(([name]) => name),
        names,
      )}: ${text}`,
  )
