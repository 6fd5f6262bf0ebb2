/* What the sources store, as its first release wrote it. Add an example for a new format, and never edit a released one. */
import { readFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import * as events from "../../plugins/shared/events/stored.ts"
import { type Format, formatFinder, type Formats } from "../../plugins/shared/stored.ts"
import * as bitcoin from "../../plugins/sources/bitcoin-rpc/stored.ts"
import { readMemory } from "../../plugins/sources/evm-rpc/inspection/memory.ts"
import { stateRequest } from "../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import { NOTES } from "../../plugins/sources/evm-rpc/sampling/notes.ts"
import { checksumOf, NOBODY } from "../../plugins/sources/evm-rpc/sampling/step.ts"
import * as evm from "../../plugins/sources/evm-rpc/stored.ts"
import * as web from "../../plugins/sources/http-json/stored.ts"
import * as solana from "../../plugins/sources/solana-rpc/stored.ts"
import { isSince, recorded, RELEASES } from "./releases.ts"

/** The parts from which the examples' keys are made. */
const PARTS = {
  interest: "funds",
  sender: "funds",
  monitorOfEvents: "owner",
  position: 1048576,
  revision: "page 9 ab",
  checksum: "0xcc",
  entry: "LM7V",
  request: stateRequest("view", "0xaa", "0x01").key,
  since: 7,
  trusted: checksumOf(NOBODY),
  events: "0123456789ab",
  name: "safe",
  address: "0xaa",
}

/** Parses a text if it is JSON, so that the order of its keys does not count. */
const contentOf = (text: string): unknown =>
  Result.getOrElse(
    Result.try(() => JSON.parse(text)),
    () => text,
  )

/** Asserts that a table has a format for a key, which reads the value and loses nothing of it. */
const assertReads = (formats: Formats, key: string, value: string) => {
  const format = formatFinder(formats)(key) as Format<unknown> | undefined
  assert.isDefined(format, key)
  assert.deepStrictEqual(contentOf(format.encode(format.decode(value))), contentOf(value), key)
}

const freeze = <Table extends Formats>(
  title: string,
  formats: Table,
  examples: Record<keyof Table, readonly [key: string, value: string]>,
) =>
  it.each(Object.keys(formats))(`${title}: %s`, (name) => {
    const [key, value] = examples[name]!
    const format = formats[name] as Format<unknown, string>
    assert.strictEqual(format.key(PARTS), key)
    assert.strictEqual(formatFinder(formats)(key), format)
    assertReads(formats, key, value)
  })

const BLOCK = '{"number":7,"hash":"0x07","timestamp":1700000007}'
const READING = `{"block":${BLOCK},"answers":{"view 0xaa 0x01":"0x0c"}}`
const LOSS = `{"amount":"190","block":${BLOCK},"time":1700000009}`
const STEP = "view 0xaa 0x01 7 e3b0c44298fc"
const TRACED =
  '{"hash":"0xf5","index":0,"position":0,"ownCalls":1,"frames":[{"via":"call","from":"0xaa","to":"0xbb","value":"4","input":"0x","path":[0]}]}'
const CALL = '"via":"call","to":"0xbb","value":"5","input":"0x","through":null'
const LISTING = `{"block":${BLOCK},"after":"0x06","entries":[{
  "call":{"id":"0x52","executor":"0xaa","calls":[{${CALL}}],"sender":"0xdd","relayer":null,"transaction":null,"stage":"proposed",
    "execution":{"by":"owners","terms":{"safeTxGas":"0","baseGas":"0","gasPrice":"0","gasToken":"0x00","refundReceiver":"0x00","nonce":"3"}},
    "ended":null,"runsFrom":null,"runsUntil":null,"pages":"if_harmful","details":{"safe_nonce":"3"}},
  "shown":[{${CALL},"token":{"symbol":null,"name":null,"decimals":null}}],
  "judgement":{"time":1700000007,"guarded":"b5cdd3ce3fb3","verdict":{"harmful":true,"not_run":"unsupported","not_compared":0,"not_read":0,
    "findings":[{"kind":"loss","found_by":"decoding","harmful":true,"address":"0xaa","name":null,"to":"0xbb","token":null,"amount":"5","percent":50,"decimals":18,"unit":"ETH"}]}},
  "pages":true,"isNew":true,"isChanged":false,"isSilent":false}],
  "searches":[{"of":"past","from":0,"to":5,"blocks":6,"requests":1,"state":"refused","until":1702592007}]}`
const POINT = '{"value":"9","trusted":"1","primary":6,"time":1700000006000}'

describe("a format keeps its key and its value", () => {
  freeze("evm-rpc's answers", evm.ANSWERS, {
    sample: [
      "state:funds",
      `[1700000009,[["a",{"view 0xaa 0x01":"0x0c"},null],["b",{"view 0xbb 0x01":null},${BLOCK}]],["view 0xaa 0x02","0x"]]`,
    ],
    watchStart: ["state begins:funds", ""],
    gap: ["gap", "-1"],
    gapChanges: [
      "gap-changes:owner",
      '[{"after":7,"address":"0xaa","events":["OwnershipTransferred"],"isList":false,"from":["0xbb"],"to":["0xdd"]}]',
    ],
    handover: [
      "handover:funds",
      `{"time":1700000009,"shares":[{"from":"0xaa 0xbb","into":"0xaa 0xdd","amount":"810","kept":"0","losses":[${LOSS}]}]}`,
    ],
    eventReads: ["event-reads", '[["view 0xaa 0x01","0x0e"],["view 0xaa 0x02",null]]'],
    trace: ["checked-trace", `{"functions":[],"transactions":[${TRACED}],"untraced":{}}`],
    uncheckedTrace: ["trace", `{"functions":[],"transactions":[${TRACED}]}`],
    deferredEvents: [
      "deferred:funds:1048576",
      '[[1048576,0,1700000003000,{"fields":[["args",{"form":"f","fields":[["all",[{"int":"-5"},true,1,"a",null]]]}]]},"c2"],[1048577,0,null,null]]',
    ],
    deferralPage: [
      "deferred page 9 ab",
      '[{"interest":"funds","revision":null,"cursor":{"primary":9,"secondary":1048576},"hash":"0x09","size":2}]',
    ],
  })

  freeze("evm-rpc's records", evm.RECORDS, {
    deferral: ["deferred", '["funds","r1","0x09",1048576,2]'],
    knownTag: ["known tags", "finalized"],
    factory: ["factory 0xcc", "followed"],
    auditPosition: ["blockwatcher:unaudited", "receipts"],
    auditBegun: ["audit", "begun"],
  })

  freeze("evm-rpc's notes", NOTES, {
    trusted: [`trusted ${STEP}`, "400"],
    cause: [
      `cause ${STEP}`,
      '{"transaction":{"hash":"0xf5","from":"0xbb","to":null,"certain":true},"outflow":{"to":"0xdd","value":"9"},"block":8}',
    ],
    returned: [
      `returned ${STEP}`,
      '[{"token":null,"value":"3","symbol":null,"decimals":null,"verified":true},{"token":"0xdd","value":"4","verified":false,"symbol":"T","decimals":6}]',
    ],
    minted: [`minted ${STEP}`, "3,2,1"],
    deployment: [`deployed ${STEP}`, READING],
    announcement: [`announced 0123456789ab ${STEP}`, '{"name":null,"complete":false}'],
    lastAnnouncement: ["last announced 0123456789ab view 0xaa 0x01", '{"name":"Paused","complete":true}'],
    lastValue: ["last view 0xaa 0x01", READING],
    peaks: ["peaks view 0xaa 0x01 e3b0c44298fc", `[["1000","0",${BLOCK},1700000009]]`],
    transfers: [
      "moves view 0xaa 0x01",
      `[{"block":${BLOCK},"balance":"810","time":1700000009,"receiver":"0xdd","held":{"0xaa 0xdd":"810"},"left":"0","leftAt":0}]`,
    ],
    losses: [
      "losses view 0xaa 0x01",
      `{"losses":[${LOSS}],"sent":"810","taken":{"handover:funds 0x07":1700000007},"movedAt":null}`,
    ],
    listing: ["queue safe 0xaa", LISTING],
  })

  freeze("bitcoin-rpc's answers", bitcoin.ANSWERS, { spentCoins: ["spent", "5b5d:0 bc1p0x 100,5b5d:1 bc1p0x 7"] })

  freeze("bitcoin-rpc's records", bitcoin.RECORDS, {
    coin: ["coin", "5b5d:0 bc1p0x 100"],
    spent: ["spent", "5b5d:0"],
    scanned: ["scanned", "bc1p0x"],
    dropped: ["dropped", "12"],
  })

  freeze("solana-rpc's answers", solana.ANSWERS, {
    balance: [
      "balance 0xcc",
      `{"decimals":9,"accounts":[{"account":"9xQe","value":"9","time":1}],"points":[${POINT}],"peaks":[${POINT}],"worst":{"percent":0,"time":0}}`,
    ],
    trails: [
      "signatures",
      '[{"address":"9xQe","open":1,"read":[2,4,6],"trusted":0,"failed":-1,"last":{"slot":6,"after":{"lamports":"6000000000","tokens":null}}}]',
    ],
    blindSpots: [
      "blind spots",
      '[{"interest":{"id":"funds","revision":"r1"},"problem":"a text","until":1700000000000}]',
    ],
  })

  freeze("http-json's records", web.RECORDS, { part: ["LM7V", "000001exact,JMNM8b5T:9U5cj4EGSOdjjSXr,"] })

  freeze("EventsPlugin's records", events.RECORDS, {
    lastPage: ["last-page", '{"position":7,"checksums":["0123456789abcdef"],"state":"fallen"}'],
    recreated: ["blockwatcher:recreated", "7"],
  })
})

it("a cause of release 0.4.0 has no block", () =>
  assertReads(
    NOTES,
    `cause ${STEP}`,
    '{"transaction":{"hash":"0xf5","from":null,"to":"0xaa","certain":false},"outflow":null}',
  ))

it.each([
  '{"hashes":["0x52"],"may_have_run":true}',
  '{"title":"","vote_end":"9"}',
  '{"caller":"0xdd"}',
  '{"claimed_hash":null,"approver":null,"safe_nonce":"4","operations":["0x53"],"caller":null,"may_have_run":null}',
  '{"approves":[{"hash":"0x53","safe":null,"calls":null,"verdict":null,"harmful":false}],"has_failed":true}',
  '{"of_a_later_release":[1],"nonce":"3"}',
])("a waiting call's details %s are written back as they were", (details) => {
  const listing = NOTES.listing.decode(LISTING.replace('{"safe_nonce":"3"}', details))
  assert.include(NOTES.listing.encode(listing), `"details":${details}`)
})

/** The texts in each row of a table in a dump of PostgreSQL. */
const textsIn = (dump: string, table: string) =>
  Array.from(dump.matchAll(new RegExp(`^INSERT INTO public.${table} VALUES .*`, "gm")), ([row]) =>
    Array.from(row.matchAll(/'((?:[^']|'')*)'/g), ([, text]) => text!.replaceAll("''", "'")),
  )

it.each(RELEASES)("every answer, note and record in the recording of %s is read", (release) => {
  const dump = gunzipSync(readFileSync(recorded(release, "postgres.sql.gz"))).toString()
  const records = textsIn(dump, "source_records").filter(([, key]) => !key!.startsWith("blockwatcher:"))
  const answers = textsIn(dump, "source_answers")
  assert.isNotEmpty(release === "7fd116e" ? records : answers)
  for (const [, key, value] of records)
    assertReads({ ...evm.RECORDS, ...bitcoin.RECORDS, ...web.RECORDS, ...events.RECORDS }, key!, value!)
  for (const [, key, , value] of answers) {
    assertReads({ ...evm.ANSWERS, ...bitcoin.ANSWERS, ...solana.ANSWERS }, key!, value!)
    if (!key!.startsWith("state:")) continue
    const [, members, listing] = evm.ANSWERS.sample.decode(value!)
    const entries = [...members.flatMap(([, reading]) => Object.entries(reading)), ...(listing ? [listing] : [])]
    for (const [name, text] of entries) if (text !== null && !text.startsWith("0x")) assertReads(NOTES, name, text)
  }
})

/** What a memory is read as where its release stored nothing. */
const WHERE_ABSENT = {
  coveredFrom: "undecided",
  kinds: [],
  surplus: [],
  lowered: {},
  hasSkippedTokens: false,
  settings: { traffic: {}, administrators: [], members: [], restricted: [] },
  controllerSettings: {},
  undeployed: [],
  access: {},
  grants: {},
}

it.each(RELEASES.filter((release) => isSince(release, "0.5.0")))(
  "all that the inspections of %s remembered is read",
  (release) => {
    const dump = gunzipSync(readFileSync(recorded(release, "postgres.sql.gz"))).toString()
    const memories = textsIn(dump, "derivations").map(([, text]) => JSON.parse(text!).state.memory)
    assert.isNotEmpty(memories)
    for (const memory of memories)
      assert.deepStrictEqual<unknown>(readMemory(memory), {
        ...WHERE_ABSENT,
        ...memory,
        settings: { ...WHERE_ABSENT.settings, ...memory.settings },
        tokens: memory.tokens.map((token: object) => ({ isUnverified: false, ...token })),
        knowsKinds: isSince(release, "0.6.0"),
        knowsUndeployed: isSince(release, "0.7.0"),
      })
  },
)
