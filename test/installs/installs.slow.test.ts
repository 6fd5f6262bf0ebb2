// The suite `slow` runs these tests at their larger size.
import "./installs.extended.test.ts"
