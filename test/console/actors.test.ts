import { assert, it } from "vitest"
import {
  actorsOf,
  delayText,
  immediateLinksOf,
  type Party,
  unknownParty,
} from "../../server/console/app/pages/contracts/actors.ts"

const party = (address: string, more: Partial<Party>): Party => ({
  ...unknownParty(address),
  mayObeyOthers: false,
  ...more,
})

const key = (address: string) => party(address, { obeys: "KEY" })

const safe = (address: string, threshold: number | null, ...signers: ReadonlyArray<string>) =>
  party(address, { threshold, signers })

const owned = (address: string, holder: string, delay: number | null = 0) =>
  party(address, { powers: [{ holder, role: "owner", delay }] })

const told = (...parties: ReadonlyArray<Party>) =>
  actorsOf(parties).map((actor) => `${actor.kind} ${actor.party.address}: ${delayText(actor)}`)

it("adds the delays of a chain, and keeps an unknown one unknown", () => {
  assert.deepEqual(told(owned("a", "b", 60), owned("b", "k", 3600), key("k")), ["KEY k: after 1 h 1 min"])
  assert.deepEqual(told(owned("a", "b", 60), owned("b", "k", null), key("k")), ["KEY k: after 1 min or more"])
})

it("lets each owner of a 1-of-n Safe act alone", () => {
  assert.deepEqual(told(safe("s", 1, "k", "l"), key("k"), key("l")), ["KEY k: no delay", "KEY l: no delay"])
})

it("lets a key pass a multisig when the last signer that it needs can sign", () => {
  const signers = [owned("a", "k", 60), owned("b", "k", 120), owned("c", "k", 180)]
  assert.deepEqual(told(safe("s", 2, "a", "b", "c"), ...signers, key("k")), [
    "SIGNERS s: no delay",
    "KEY k: after 2 min",
  ])
})

it("counts a signer that anybody can take over for each key", () => {
  assert.deepEqual(told(safe("s", 2, "k", "o"), key("k"), party("o", { obeys: "ANYBODY" })), [
    "KEY k: no delay",
    "SIGNERS s: no delay",
  ])
})

it("takes what an inspection did not reach, and a threshold that it did not read, as unknown", () => {
  assert.deepEqual(told(safe("s", 2, "k", "x"), key("k")), ["SIGNERS s: no delay", "UNKNOWN x: unknown delay"])
  assert.deepEqual(told(safe("s", null, "k"), key("k")), ["KEY k: no delay", "UNKNOWN s: unknown delay"])
})

it("marks every way of a single key, and none that waits or needs a second key", () => {
  const powers = ["a", "b", "t", "s"].map((holder) => ({ holder, role: "admin", delay: 0 }))
  const others = [owned("a", "k"), owned("b", "k"), owned("t", "k", 60), safe("s", 2, "k", "l"), key("k"), key("l")]
  assert.sameMembers(immediateLinksOf([party("v", { powers }), ...others]).map(String), ["a,v", "b,v", "k,a", "k,b"])
})

it("puts a holder of which nothing is known before a slower way, and those who were not found last", () => {
  const powers = ["t", "h"].map((holder) => ({ holder, role: "admin", delay: 0 }))
  const known = [
    party("v", { powers, mayObeyOthers: true }),
    owned("t", "s", 60),
    safe("s", 2, "k", "l"),
    key("k"),
    key("l"),
  ]
  const rest = ["SIGNERS s: after 1 min", "OTHERS v: unknown delay"]
  assert.deepEqual(told(...known), ["HOLDER h: no delay", ...rest])
  assert.deepEqual(told(...known, unknownParty("h")), ["UNKNOWN h: unknown delay", ...rest])
})
