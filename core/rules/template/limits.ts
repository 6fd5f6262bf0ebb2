const MIB = 1024 * 1024

export const MAX_SOURCE_BYTES = 64 * 1024
export const MAX_BODY_BYTES = 16 * MIB

/**
 * The most steps that the engine may take for one rendering. It bounds a template's loops, and is enough for a digest
 * of 10,000 matches.
 */
export const MAX_STEPS = 5_000_000

export const BASE_CPU_MS = 2_000

/** What one rendering may take. It grows with the length of the template and its variables. */
export const allowanceFor = (length: number) => {
  const mib = Math.min(length / MIB, 12)
  return { cpuMs: BASE_CPU_MS + 500 * mib, bytes: (128 + 32 * mib) * MIB }
}

/** The reasons for exceeding a limit. */
export const EXCEEDS = {
  time: "it needs too much time",
  memory: "it needs too much memory",
  steps: `engine ran out of fuel after ${MAX_STEPS} steps`,
  body: `its body is larger than ${MAX_BODY_BYTES / MIB} MiB`,
  depth: "recursion limit exceeded: it is nested too deeply",
  range: "a range has more than 100000 numbers",
  engine: "the engine gave up, as it does on a value of gigabytes or on [::-1] of an empty one",
}

export type Limit = keyof typeof EXCEEDS

/** Why a template failed, and the limit that it exceeded, if that is why. */
export interface Failure {
  readonly reason: string
  readonly limit?: Limit | undefined
}

export const withAdvice = ({ reason, limit }: Failure): string =>
  limit === undefined ? reason : `${reason}; docs/reference/messages.md lists the limits`

/** Whether the engine stops at this limit at once, so that exceeding it costs little. */
export const isCheap = (limit: Limit | undefined): boolean =>
  limit === "depth" || limit === "range" || limit === "engine"
