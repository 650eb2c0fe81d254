package dashboard

const secretKey, secretValue = "a1b2c3d4e5f6a7b8c9d0", "the value that nobody may see"
