import { writeFile } from "node:fs/promises"
import type { Measured, Reported } from "./contender.ts"
import type { PipelineTask } from "./contenders/pipeline.ts"
import type { PostsTask } from "./contenders/posts.ts"
import type { ChainSize } from "./generated-chain.ts"
import { type Launch, runContender, serveReceiver } from "./processes.ts"
import type { Received } from "./receiver.ts"

export interface WebhookRun {
  readonly measured: Reported<Measured>
  /** Those of the warm-up come first. */
  readonly requests: ReadonlyArray<Received>
}

const logsOf = ({ blocks, logsPerBlock }: ChainSize): number => blocks * logsPerBlock

const checkOrder = (requests: ReadonlyArray<Received>): void => {
  let last = { primary: -1, secondary: -1 }
  for (const { body } of requests) {
    const { block, log } = JSON.parse(body).event
    const next = { primary: Number(block.number), secondary: Number(log.index) }
    const isLater = (next.primary - last.primary || next.secondary - last.secondary) > 0
    if (!isLater) throw new Error(`a match arrived twice or out of order: ${body}`)
    last = next
  }
}

/** Runs a contender against a new receiver, and checks that all requests have arrived, the timed ones in order. */
const toReceiver = async (count: number, run: (url: string) => Promise<Reported<Measured>>): Promise<WebhookRun> => {
  const receiver = await serveReceiver()
  try {
    const measured = await run(receiver.url)
    const requests = await receiver.received()
    if (requests.length !== count) throw new Error(`received ${requests.length} requests, expected ${count}`)
    checkOrder(requests.slice(-measured.logs))
    return { measured, requests }
  } finally {
    receiver.stop()
  }
}

/** Delivers every log to a webhook that has all defaults, except for `policies`. */
export const runWebhook = (
  task: Required<Omit<PipelineTask, "matching" | "sink" | "receiver">>,
  policies: { readonly buffer?: "DURABLE" },
  launch: Launch,
): Promise<WebhookRun> =>
  toReceiver(logsOf(task.warmUp) + logsOf(task), (url) => {
    const sink = { module: "webhook", config: { url }, ...policies }
    return runContender("pipeline", { ...task, matching: "all", sink, receiver: url } satisfies PipelineTask, launch)
  })

/** Sends the requests of a run again from a bare loop, which reads them from `file`. */
export const runBareLoop = async ({ measured, requests }: WebhookRun, file: string): Promise<WebhookRun> => {
  await writeFile(file, JSON.stringify(requests))
  const warmUp = requests.length - measured.logs
  return toReceiver(requests.length, (url) => runContender("posts", { url, file, warmUp } satisfies PostsTask))
}
