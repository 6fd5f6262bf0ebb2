import type { Socket } from "node:net"
import { type Connection, Reader, ResponseError, Writer } from "@platformatic/kafka"

/** The largest answer. Metadata of one topic is far smaller, so a larger size is the start of another protocol. */
const MAX_ANSWER_BYTES = 16 * 2 ** 20
const SIZE_BYTES = 4

/** The peer's bytes are no answer to the request. */
export class NotKafka extends Error {}

interface Request {
  readonly answer: (frame: Buffer) => void
  readonly fail: (error: Error) => void
}

/**
 * Makes a `Connection` that sends over our socket. The client's own `Connection` and `Producer` dial by themselves,
 * past the egress policy, so only its encoders and logins are used. It supports the request versions without tagged
 * fields.
 */
export const connectionOver = (socket: Socket): Connection => {
  /** The requests that await an answer, oldest first. Kafka answers in order. */
  const requests: Array<Request> = []
  let lastId = 0
  let received: Buffer = Buffer.alloc(0)
  let failure = new Error("the connection was closed")

  const receive = (chunk: Buffer) => {
    received = Buffer.concat([received, chunk])
    while (received.length >= SIZE_BYTES) {
      const end = SIZE_BYTES + received.readUInt32BE()
      if (end > MAX_ANSWER_BYTES || requests.length === 0) throw new NotKafka()
      if (received.length < end) return
      requests[0]!.answer(received.subarray(SIZE_BYTES, end))
      requests.shift()
      received = received.subarray(end)
    }
  }

  socket.on("data", (chunk: Buffer) => {
    try {
      receive(chunk)
    } catch {
      socket.destroy(new NotKafka())
    }
  })
  socket.on("error", (error) => (failure = error))
  socket.on("close", () => requests.splice(0).forEach(({ fail }) => fail(failure)))

  const send: Connection["send"] = (key, version, encode, decode, _requestTags, _answerTags, done) => {
    if (socket.destroyed) return done(failure)
    const id = (lastId = (lastId + 1) % 2 ** 31)
    const answer = (frame: Buffer) => {
      const reader = Reader.from(frame)
      if (reader.readInt32() !== id) throw new NotKafka()
      try {
        done(null, decode(id, key, version, reader) as never)
      } catch (error) {
        if (!(error instanceof ResponseError)) throw error
        done(error)
      }
    }
    requests.push({ answer, fail: done })
    const header = Writer.create().appendInt16(key).appendInt16(version).appendInt32(id)
    // Only compression makes an encoder asynchronous.
    const body = encode() as Writer
    socket.write(header.appendString("blockwatcher", false).appendFrom(body).prependLength().buffer)
  }

  return { send } as Connection
}
