import { readFile } from "node:fs/promises"
import { Agent, request } from "node:http"
import { contend, startClock } from "../contender.ts"
import type { Received } from "../receiver.ts"

/** The baseline for webhooks: posts recorded requests over one keep-alive connection, one at a time. */
export interface PostsTask {
  readonly url: string
  /** A JSON file with the requests. */
  readonly file: string
  /** How many of them are sent untimed, to warm up the JIT. */
  readonly warmUp: number
}

const agent = new Agent({ keepAlive: true, maxSockets: 1 })

const post = (url: string, { headers, body }: Received): Promise<void> =>
  new Promise((resolve, reject) => {
    request(url, { agent, method: "POST", headers }, (response) => response.on("end", resolve).resume())
      .on("error", reject)
      .end(body)
  })

await contend(async ({ url, file, warmUp }: PostsTask) => {
  const requests = JSON.parse(await readFile(file, "utf8")) as Array<Received>
  for (const each of requests.splice(0, warmUp)) await post(url, each)
  const read = startClock()
  for (const each of requests) await post(url, each)
  const measured = read(requests.length)
  agent.destroy()
  return measured
})
