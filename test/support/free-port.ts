import { createServer } from "node:net"

/** The ports are below those that the system hands out. The pid chooses a block of them, so processes rarely compete. */
const BLOCK = 200
const FIRST = 10_000 + (process.pid % 110) * BLOCK

let tried = 0

const isFree = (port: number) =>
  new Promise<boolean>((resolve) => {
    const server = createServer().once("error", () => resolve(false))
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)))
  })

/** A port for a server that cannot choose its own. No outgoing connection takes it while that server starts. */
export const freePort = async (): Promise<number> => {
  for (let attempt = 0; attempt < BLOCK; attempt++) {
    const port = FIRST + (tried++ % BLOCK)
    if (await isFree(port)) return port
  }
  throw new Error(`no port is free from ${FIRST} to ${FIRST + BLOCK - 1}`)
}
