import { setTimeout as sleep } from "node:timers/promises"
import { contend } from "../contender.ts"
import { type Transport, transports } from "../readers/clients.ts"
import { cpuOf, memoryOf } from "../readers/measure.ts"

export interface Task {
  readonly url: string
  readonly pid: number
  readonly token: string
  readonly transport: Transport
  readonly readers: number
  readonly seconds: number
  readonly distinct: boolean
}

/** The cores that the server and the clients used, and the server's memory. */
type Usage = Record<"server" | "clients" | "kib", number>

export interface Result {
  readonly delays: ReadonlyArray<number>
  readonly idle: Usage
  readonly loaded: Usage
}

const WARM_UP_MS = 2_000
const CONNECTING_AT_ONCE = 200

const usage = async (pid: number, seconds: number): Promise<Usage> => {
  const [server, clients] = [cpuOf(pid), cpuOf(process.pid)]
  await sleep(seconds * 1000)
  return {
    server: (cpuOf(pid) - server) / seconds,
    clients: (cpuOf(process.pid) - clients) / seconds,
    kib: memoryOf(pid),
  }
}

await contend(async ({ url, pid, token, transport, readers, seconds, distinct }: Task): Promise<Result> => {
  const delays: Array<number> = []
  /** Resolves at the first message. The process fails if the reader misses a block. */
  const follow = (alias: string) =>
    new Promise<void>((resolve) => {
      let last: number | undefined
      transports[transport]({
        url,
        headers: { authorization: `Bearer ${token}` },
        query: `subscription { matches { ${alias}: position match { id monitor network event } } }`,
        onMessage: (text) => {
          const block = Number(/"number":"?(\d+)/.exec(text)![1])
          if (last === undefined) resolve()
          else if (block !== last + 1) throw new Error(`got block ${block} after block ${last}`)
          last = block
          delays.push(Date.now() - Number(/"value":"(\d+)/.exec(text)![1]))
        },
        onEnd: (cause) => {
          throw new Error("a subscription ended", { cause })
        },
      })
    })

  await sleep(WARM_UP_MS)
  const idle = await usage(pid, 2)
  const aliases = Array.from({ length: readers }, (_, i) => (distinct ? `at${i}` : "at"))
  while (aliases.length > 0) await Promise.all(aliases.splice(0, CONNECTING_AT_ONCE).map(follow))
  await sleep(WARM_UP_MS)
  delays.length = 0
  return { idle, loaded: await usage(pid, seconds), delays }
})
