import { SECONDS, USUAL_SECONDS } from "./budget.ts"

const secondsOf = (file: string): number => SECONDS[file] ?? USUAL_SECONDS

/** Whether a file is of a kind that takes long. Vitest goes by size, but those that run a shared contract are tiny. */
const isLongRunning = (file: string): boolean =>
  /\.scaled\.|^test\/(installs|released|simulation|system)\/|\/(contract|postgres|sqlite)\.[\w.]+$/.test(file)

/** Compares two files by their expected durations. */
export const longestFirst = (a: string, b: string): number =>
  secondsOf(b) - secondsOf(a) || Number(isLongRunning(b)) - Number(isLongRunning(a))

/** Divides files into shards of about the same duration: each file, from the longest on, joins the shortest shard. */
export const shardsOf = (files: ReadonlyArray<string>, count: number): Array<Array<string>> => {
  const shards = Array.from({ length: count }, () => ({ files: [] as Array<string>, seconds: 0 }))
  for (const file of files.toSorted().toSorted(longestFirst)) {
    const shortest = shards.reduce((a, b) => (b.seconds < a.seconds ? b : a))
    shortest.files.push(file)
    shortest.seconds += secondsOf(file)
  }
  return shards.map((shard) => shard.files)
}
