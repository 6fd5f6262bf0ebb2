import {
  AuthenticationError,
  type Connection,
  findErrorBy,
  type ResponseError,
  saslAuthenticateV1,
  saslHandshakeV1,
  saslPlain,
  saslScramSha,
} from "@platformatic/kafka"
import type { Transient } from "../../../core/plugin/index.ts"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { blocked } from "../../shared/destination/client.ts"
import { type Mechanism, MECHANISMS } from "./config.ts"

/** Logs in, or renews the login. Returns for how many ms it is valid, or 0 if it does not expire. */
export const logIn = async (
  connection: Connection,
  mechanism: Mechanism,
  { username, password }: NonNullable<Endpoint["login"]>,
): Promise<number> => {
  await saslHandshakeV1.api.async(connection, mechanism)
  const { api } = saslAuthenticateV1
  const hash = mechanism === "SCRAM-SHA-256" ? "SHA-256" : "SHA-512"
  const { sessionLifetimeMs } = await (mechanism === "PLAIN"
    ? saslPlain.authenticate(api, connection, username, password)
    : saslScramSha.authenticate(api, connection, hash, username, password))
  return Number(sessionLifetimeMs)
}

/** Says why a login was refused, or returns null if the connection failed. It quotes nothing that the broker wrote. */
export const loginRefusalOf = (endpoint: Endpoint, mechanism: Mechanism, error: Error): Transient | null => {
  const refused = (what: string, advice: string) => blocked(`${formatAddress(endpoint)}: ${what}`, advice)
  const has = (name: string) => findErrorBy(error, "apiId", name) !== null
  if (has("UNSUPPORTED_SASL_MECHANISM")) {
    const { mechanisms } = (error as ResponseError)["response"] as saslHandshakeV1.SaslHandshakeResponse
    const usable = MECHANISMS.filter((name) => mechanisms.includes(name)).join(" or ")
    const advice = usable === "" ? `use a port with one of ${MECHANISMS.join(", ")}` : `set sasl_mechanism to ${usable}`
    return refused(`the broker does not offer ${mechanism}`, advice)
  }
  if (has("ILLEGAL_SASL_STATE")) return refused("this port takes no login", "remove the login, or use another port")
  if (has("SASL_AUTHENTICATION_FAILED")) {
    return refused(`the login with ${mechanism} was refused`, "correct username, password and sasl_mechanism")
  }
  return error instanceof AuthenticationError && error.cause === undefined
    ? refused("the broker's side of SCRAM is not valid", "check that urls names your cluster")
    : null
}
