import { createHash, createHmac, pbkdf2Sync, randomBytes } from "node:crypto"

export interface Account {
  readonly mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512"
  readonly user: string
  readonly password: string
}

/** Takes the client's messages and yields the server's. Returns its last message, or null for a wrong login. */
export type Login = Generator<string, string | null, string>

const ITERATIONS = 4096

/** The server's side of SASL, after RFC 4616 and RFC 5802. */
export function* acceptLogin({ mechanism, user, password }: Account, first: string): Login {
  if (mechanism === "PLAIN") return first === `\0${user}\0${password}` ? "" : null
  const [, bare, name, nonce] = /^n,,(n=([^,]*),r=([^,]*))$/.exec(first) ?? []
  if (name !== user) return null
  const algorithm = `sha${mechanism.slice(-3)}`
  const salt = randomBytes(16)
  const challenge = `r=${nonce}server,s=${salt.toString("base64")},i=${ITERATIONS}`
  const [final, proof = ""] = (yield challenge).split(",p=")
  const hmac = (key: Buffer, text: string) => createHmac(algorithm, key).update(text).digest()
  const salted = pbkdf2Sync(password, salt, ITERATIONS, Number(mechanism.slice(-3)) / 8, algorithm)
  const key = hmac(salted, "Client Key")
  const conversation = `${bare},${challenge},${final}`
  const signature = hmac(createHash(algorithm).update(key).digest(), conversation)
  const isProved = key.map((byte, i) => byte ^ signature[i]!).join() === Buffer.from(proof, "base64").join()
  return isProved ? `v=${hmac(hmac(salted, "Server Key"), conversation).toString("base64")}` : null
}
