import { testLedgerBeside } from "./ledger/mixed.ts"

testLedgerBeside("0.10.0")
