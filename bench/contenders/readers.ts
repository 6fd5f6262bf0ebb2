import { constants, setPriority } from "node:os"
import { contend } from "../contender.ts"
import { readFeed, type Transport } from "../readers/clients.ts"

interface Task {
  readonly url: string
  readonly transport: Transport
  readonly readers: number
  readonly items: number
  readonly fields: string
}

await contend(async ({ url, transport, readers, items, fields }: Task) => {
  // Real subscribers run on other machines, so these should not take a core from the server or the receiver.
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
  await Promise.all(Array.from({ length: readers }, () => readFeed(url, transport, items, fields, () => {})))
  return {}
})
