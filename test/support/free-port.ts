import { createServer, type Server } from "node:net"

/** The ports are below those that the system hands out, so neither port 0 nor an outgoing connection gets one. */
const FIRST_PORT = 10_000
const BLOCK_SIZE = 200
const BLOCKS = 110

/** Listens on a port, or returns null if it is taken. */
const tryListen = (port: number) =>
  new Promise<Server | null>((resolve) => {
    const server = createServer().once("error", () => resolve(null))
    server.listen(port, "127.0.0.1", () => resolve(server))
  })

/** Claims a block of ports and returns its first, on which this process listens until it ends, to keep others out. */
const claimBlock = async (): Promise<number> => {
  for (let attempt = 0; attempt < BLOCKS; attempt++) {
    const port = FIRST_PORT + ((process.pid + attempt) % BLOCKS) * BLOCK_SIZE
    const lock = await tryListen(port)
    if (lock === null) continue
    lock.unref()
    return port
  }
  throw new Error(`all ${BLOCKS} blocks of ports from ${FIRST_PORT} are claimed by other processes`)
}

let block: Promise<number> | undefined
let tried = 0

/**
 * Returns a port that no other test process uses. It is for a server that cannot choose its own, and for an address that
 * must refuse connections.
 */
export const freePort = async (): Promise<number> => {
  const first = await (block ??= claimBlock())
  for (let attempt = 1; attempt < BLOCK_SIZE; attempt++) {
    const port = first + 1 + (tried++ % (BLOCK_SIZE - 1))
    const probe = await tryListen(port)
    if (probe === null) continue
    await new Promise((resolve) => probe.close(resolve))
    return port
  }
  throw new Error(`no port is free from ${first + 1} to ${first + BLOCK_SIZE - 1}`)
}
