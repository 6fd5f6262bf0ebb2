import { readdirSync, readFileSync } from "node:fs"

const megabytesOf = (bytes: number) => Math.round(bytes / 1e4) / 100

export const takeSample = (pid: number, bytes: Readonly<Record<"retained" | "database" | "wal", number>>) => ({
  memoryMb: Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024),
  retainedMb: megabytesOf(bytes.retained),
  descriptors: readdirSync(`/proc/${pid}/fd`).length,
  databaseMb: megabytesOf(bytes.database),
  walMb: megabytesOf(bytes.wal),
})

export type Sample = ReturnType<typeof takeSample>

/** The growth that counts as noise. */
const TOLERANCE: Sample = { memoryMb: 25, retainedMb: 4, descriptors: 4, databaseMb: 1, walMb: 4 }

/** Compares the medians of the second and the last quarter. In the first, caches and the feed are still filling. */
export const trendsOf = (samples: ReadonlyArray<Sample>) =>
  (Object.keys(TOLERANCE) as Array<keyof Sample>).map((name) => {
    const median = (quarter: number) => {
      const part = samples.slice((quarter * samples.length) / 4, ((quarter + 1) * samples.length) / 4)
      return part.map((sample) => sample[name]).toSorted((a, b) => a - b)[part.length >> 1]!
    }
    return { name, from: median(1), to: median(3), isFlat: median(3) - median(1) <= TOLERANCE[name] }
  })
