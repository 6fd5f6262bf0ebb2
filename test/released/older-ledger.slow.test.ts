import { testLedgerBeside } from "./ledger/mixed.ts"

testLedgerBeside("0.9.0")
testLedgerBeside("0.10.0")
