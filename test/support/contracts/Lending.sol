// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

contract Loan {
    uint256 public debt;

    constructor(uint256 amount) { debt = amount; }
}

/// Knows its loans only by count and index, and does not enforce its ceiling.
contract Registry {
    uint256 public constant ceiling = 1000;
    Loan[] public loans;

    function count() external view returns (uint256) { return loans.length; }
    function repayLast() external { loans.pop(); }

    function lend(uint256 times, uint256 amount) external {
        for (uint256 i = 0; i < times; i++) loans.push(new Loan(amount));
    }
}
